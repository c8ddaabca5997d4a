// Puts items in a random order, so that peers do not all choose the same ones.

/** @param random in [0, 1) */
export function shuffled<Item>(items: Iterable<Item>, random = Math.random): Item[] {
  const order = [...items]
  for (let i = order.length - 1; i > 0; i--) {
    const j = Math.floor(random() * (i + 1))
    ;[order[i], order[j]] = [order[j], order[i]]
  }
  return order
}
