import { useEffect, useState } from 'preact/hooks';

/** The latest answer, and why the latest request failed. An old answer stays until a new one arrives. */
export interface Polled<T> {
  readonly data: T | null;
  readonly error: string | null;
  /** The address of the latest request that has ended, and when it did. */
  readonly url: string | null;
  readonly at: Date;
}

/** Fetches JSON again and again, while the tab is visible. A new address is fetched after a pause for typing. */
export function usePolled<T>(url: string, pauseMs: (data: T | null) => number): Polled<T> {
  const [polled, setPolled] = useState<Polled<T>>({
    data: null,
    error: null,
    url: null,
    at: new Date(),
  });
  useEffect(() => {
    const over = new AbortController();
    const poll = async (): Promise<void> => {
      let data: T | null = null;
      try {
        if (!document.hidden) {
          data = await fetchJson<T>(
            url,
            AbortSignal.any([over.signal, AbortSignal.timeout(15_000)]),
          );
          setPolled({ data, error: null, url, at: new Date() });
        }
      } catch (error) {
        if (!over.signal.aborted)
          setPolled((old) => ({ ...old, error: (error as Error).message, url, at: new Date() }));
      }
      if (!over.signal.aborted) timer = setTimeout(() => void poll(), pauseMs(data));
    };
    let timer = setTimeout(() => void poll(), polled.data === null ? 0 : TYPING_MS);
    return () => {
      over.abort();
      clearTimeout(timer);
    };
  }, [url]);
  return polled;
}

async function fetchJson<T>(url: string, signal: AbortSignal): Promise<T> {
  // The browser's own message is "Failed to fetch".
  const response = await fetch(url, { signal }).catch(() => {
    throw new Error('the server of this page does not answer');
  });
  if (!response.ok) throw new Error((await response.text()).trim().slice(0, 300));
  return (await response.json()) as T;
}

const TYPING_MS = 150;
