// What a peer is busy with before it trains, in words.
const ofModel: Readonly<Record<string, string>> = {
  rounding: 'quantizing the base model',
  replay: 'generating samples for replay',
}

export const preparation = (doing: string): string => ofModel[doing] ?? `${doing} its dataset`

/** Whether a `warning` record only says that a part of the start or the end takes a while. */
export const isWaitNotice = (message: string): boolean =>
  /^Still .* so far\)\.$|; waiting for it to finish\.$/.test(message)
