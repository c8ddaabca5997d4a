// What a peer is busy with before it trains, in words.
const ofModel: Readonly<Record<string, string>> = {
  rounding: 'rounding the base model',
  replay: 'writing samples for replay',
}

export const preparation = (doing: string): string => ofModel[doing] ?? `${doing} its text`
