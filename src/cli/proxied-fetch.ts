/** Adds TLS options and `HTTPS_PROXY` to `fetch`. The client and sign-in code can't, as they also run in browsers. */
import { fetchWithTls } from '../config/fetch-with-tls.js';
import type { TlsOptions } from '../core/tls/options.js';

/** A `Response` refuses a body with these. */
const BODILESS_STATUSES: readonly number[] = [204, 205, 304];

/** Over HTTPS, the result sends only bodies of text, and follows no redirect. It fails as `fetch` does. */
export function proxiedFetch(plain: typeof fetch, tlsNow?: () => Promise<TlsOptions | undefined>): typeof fetch {
  return async (input, init) => {
    if (input instanceof Request || new URL(input).protocol !== 'https:') return plain(input, init);
    const signal = init?.signal ?? new AbortController().signal;
    const request = new Request(input, { ...init, signal: null });
    const { url, method } = request;
    const sent = { method, headers: Object.fromEntries(request.headers), body: await request.text(), signal };
    const fail = (cause: unknown): never => {
      throw signal.aborted ? signal.reason : new TypeError('fetch failed', { cause });
    };
    const { status, headers, body } = await fetchWithTls(url, sent, await tlsNow?.()).catch(fail);
    const chunks = body![Symbol.asyncIterator]();
    const stream = new ReadableStream<Uint8Array>({
      async pull(controller) {
        const { done, value } = await chunks.next().catch(fail);
        if (done) controller.close();
        else controller.enqueue(value);
      },
      cancel: () => void chunks.return!(),
    });
    return new Response(BODILESS_STATUSES.includes(status) ? null : stream, { status, headers });
  };
}
