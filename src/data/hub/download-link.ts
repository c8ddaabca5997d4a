// The hub redirects each request for a large file to a signed link, and limits the requests of an address. So the link
// is fetched first, and used for as long as it works.

/** A fetch for the ranges of one file. */
export function reusingLink(ask: typeof fetch): typeof fetch {
  /** A mirror may have no links, or links that work only once. */
  let isReusable = true
  let current: { readonly head: Promise<Response>; hasWorked: boolean } | null = null
  return async (input, init) => {
    const headers = new Headers(init?.headers)
    const without = (unwanted: string) => [...headers].filter(([name]) => name !== unwanted)
    if (!isReusable || !headers.has('range')) return ask(input, init)
    // A link that was made for a range may be valid for that range only.
    current ??= { head: ask(input, { method: 'HEAD', headers: without('range') }), hasWorked: false }
    const link = current
    try {
      const { url, ok } = await link.head
      if (new URL(url).origin === new URL(String(input)).origin) isReusable = !ok
      else {
        const answer = await ask(url, { ...init, headers: without('authorization') })
        link.hasWorked ||= answer.ok
        if (answer.ok) return answer
        if (!link.hasWorked && answer.status < 500) isReusable = false
        await answer.body?.cancel()
      }
    } catch (error) {
      if (current === link) current = null
      throw error
    }
    if (current === link) current = null
    return ask(input, init)
  }
}
