// A corpus that mixes several sources by weight, written as `web=0.7,books=0.3`.

export interface WeightedSource {
  /** A path, a pattern or a dataset on the hub. */
  readonly corpus: string
  readonly weight: number
}

/** Each source adds to the cursors that the ledger stores. */
export const maxSources = 16

const weighted = /(.+?)=(\d*\.?\d+(?:e-\d+)?)\s*(?:,\s*|$)/gy

/** The sources of a corpus. One that is no mixture is its own only source. */
export function sourcesOf(corpus: string): readonly WeightedSource[] {
  const found = [...corpus.matchAll(weighted)]
  const isWhole = found.map(([text]) => text).join('') === corpus
  return found.length > 1 && isWhole
    ? found.map(([, source, weight]) => ({ corpus: source.trim(), weight: Number(weight) }))
    : [{ corpus, weight: 1 }]
}

export const isMixture = (corpus: string): boolean => sourcesOf(corpus).length > 1

export const corpusOf = (sources: readonly WeightedSource[]): string =>
  sources.length === 1
    ? sources[0].corpus
    : sources.map(({ corpus, weight }) => `${corpus}=${weight}`).join(',')

/** Changes each source of a corpus, for example to an absolute path. */
export const mapSources = (corpus: string, change: (source: string) => string): string =>
  corpusOf(sourcesOf(corpus).map((source) => ({ ...source, corpus: change(source.corpus) })))

/** `web 70 %, code 30 %` */
export const mixtureText = (sources: readonly { readonly name: string; readonly share: number }[]): string =>
  sources.map(({ name, share }) => `${name} ${Number((100 * share).toPrecision(3))} %`).join(', ')
