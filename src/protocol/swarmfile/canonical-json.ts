// Canonical JSON: every value can be written in only one way, so that equal values have equal hashes.
import canonicalize from 'canonicalize'

/** Keys are sorted, and `undefined` members are omitted. Throws on numbers that are not finite. */
export const canonicalJson = (value: unknown): string => canonicalize(value) ?? 'null'
