/** Requests to the daemon, with the mark that says that they come from this page. */
import { consoleRoutes, type Handover, type Hello, type SignedIn, type SignInRequest } from '@systole/api/console';

/** Why something was refused; `code` is stable. `unreachable`: nobody answered. */
export class Refusal extends Error {
  readonly code: string;
  readonly details: Readonly<Record<string, unknown>>;
  constructor(code: string, message: string, details: Refusal['details'] = {}) {
    super(message);
    this.code = code;
    this.details = details;
  }
}

const triesMax = 10;

/** Separate for each port, other than cookies. */
const markKey = 'systole-page';

export const forget = (): void => localStorage.removeItem(markKey);

/** In another window of this browser, which shares the pass. Returns how to end that. */
export function onSignedInElsewhere(act: () => void): () => void {
  const look = ({ key, newValue }: StorageEvent): void => {
    if (key === markKey && newValue !== null) act();
  };
  addEventListener('storage', look);
  return () => removeEventListener('storage', look);
}

export async function send(path: string, body?: object, signal?: AbortSignal): Promise<Response> {
  const headers: Record<string, string> = { 'x-systole-page': localStorage.getItem(markKey) ?? '' };
  if (body !== undefined) headers['content-type'] = 'application/json';
  let response: Response;
  try {
    response = await fetch(path, {
      method: body === undefined ? 'GET' : 'POST',
      headers,
      ...(body === undefined ? {} : { body: JSON.stringify(body) }),
      ...(signal === undefined ? {} : { signal }),
    });
  } catch (error) {
    throw new Refusal('unreachable', (error as Error).message);
  }
  if (response.ok) return response;
  const { error } = (await response.json().catch(() => ({}))) as { error?: Refusal };
  throw new Refusal(error?.code ?? 'failed', error?.message ?? `the node answered ${response.status}`, error?.details);
}

const json = async <T>(response: Promise<Response>): Promise<T> => (await (await response).json()) as T;

/** Where many ask, it waits for its turn. */
export async function ask<T>(path: string, signal?: AbortSignal): Promise<T> {
  for (let tries = 1; ; tries += 1) {
    try {
      return await json<T>(send(path, undefined, signal));
    } catch (error) {
      const isBusy = error instanceof Refusal && error.code === 'tooMany' && signal?.aborted !== true;
      if (!isBusy || tries === triesMax) throw error;
      await new Promise((resolve) => setTimeout(resolve, Number(error.details['retryMs'] ?? 1000)));
    }
  }
}

export const post = <T>(path: string, body: object): Promise<T> => json<T>(send(path, body));

export const hello = (signal: AbortSignal): Promise<Hello> => ask<Hello>(consoleRoutes.hello, signal);

export async function signIn(request: SignInRequest): Promise<SignedIn> {
  const signedIn = await post<SignedIn>(consoleRoutes.signIn, request);
  localStorage.setItem(markKey, signedIn.page);
  return signedIn;
}

export async function signOut(everywhere: boolean): Promise<void> {
  await send(consoleRoutes.signOut, everywhere ? { everywhere } : {});
  forget();
}

export const handover = (): Promise<Handover> => post<Handover>(consoleRoutes.handover, {});
