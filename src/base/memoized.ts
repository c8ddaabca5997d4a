// Remembers what a pure function has made of an immutable object, for as long as that object lives.

export function memoized<From extends object, Result>(make: (from: From) => Result): (from: From) => Result {
  const made = new WeakMap<From, Result>()
  return (from) => {
    if (!made.has(from)) made.set(from, make(from))
    return made.get(from) as Result
  }
}
