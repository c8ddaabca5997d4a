// How many threads and how much memory the tab uses, within the browser's limits and with some left for the user.

/** Half of the cores. Threads need shared memory, which browsers give only to cross-origin isolated pages. */
export const threads = crossOriginIsolated ? Math.max(1, Math.min(4, navigator.hardwareConcurrency >> 1)) : 1

/** Memory of the machine in GiB, rounded, if the browser reveals it. */
const { deviceMemory } = navigator as { readonly deviceMemory?: number }

/** Bytes for all threads of the page: half of the machine's memory. */
export const memory = (deviceMemory ?? Number.POSITIVE_INFINITY) * 2 ** 29
