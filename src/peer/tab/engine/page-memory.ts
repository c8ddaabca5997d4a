// What is known of a page's memory on any machine, so that a peer prints no link for a base that cannot fit.

/** WebAssembly can address 4 GiB, and the runtime and the text need some of that. */
export const PAGE_BYTES = 3.5e9

/** onnxruntime-web reads the whole file of a base into memory, and copies its tensors from there into a session. */
export const BASE_COPIES = 2
