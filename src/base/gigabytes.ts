// Amounts of memory in errors, in the unit of --max-memory.

export const gigabytes = (bytes: number): string => `${(bytes / 1e9).toFixed(2)} GB`
