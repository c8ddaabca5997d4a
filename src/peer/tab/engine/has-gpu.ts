// Whether the browser lets this page use a GPU. It may have the interface but no adapter.

export const hasGpu = async (): Promise<boolean> =>
  'gpu' in navigator && (await navigator.gpu.requestAdapter()) !== null
