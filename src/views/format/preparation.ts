// What a peer is busy with before it trains, in words.
export const preparation = (doing: string): string =>
  doing === 'rounding' ? 'rounding the base model' : `${doing} its text`
