/** Tests whether this machine can connect to TCP ports, as a client would. */
import { once } from 'node:events';
import { Socket } from 'node:net';

const surveyTimeoutMs = 2000;

interface Endpoint {
  readonly host: string;
  readonly port: number;
  readonly localAddress?: string;
}

/** `error` is a fault of this machine, such as a missing route or too many open files. It says nothing about the other one. */
export type ConnectionResult = 'open' | 'refused' | 'timeout' | 'unreachable' | 'error';

const resultsByCode: Readonly<Record<string, ConnectionResult>> = {
  ECONNREFUSED: 'refused',
  ECONNRESET: 'refused',
  EHOSTUNREACH: 'unreachable',
  ETIMEDOUT: 'timeout',
  ABORT_ERR: 'timeout',
};

export const resultOfError = ({ code = '' }: NodeJS.ErrnoException): ConnectionResult => resultsByCode[code] ?? 'error';

/** Never rejects. `socket` must be unconnected, and is closed afterwards. */
export async function tryConnection(
  endpoint: Endpoint,
  timeoutMs: number,
  socket: Socket = new Socket(),
): Promise<ConnectionResult> {
  try {
    await once(socket.connect(endpoint), 'connect', { signal: AbortSignal.timeout(timeoutMs) });
    return 'open';
  } catch (error) {
    return resultOfError(error as NodeJS.ErrnoException);
  } finally {
    socket.destroy();
  }
}

export const tryConnections = (
  endpoints: readonly Endpoint[],
): Promise<readonly (Endpoint & { readonly isOpen: boolean })[]> =>
  Promise.all(
    endpoints.map(async (one) => ({ ...one, isOpen: (await tryConnection(one, surveyTimeoutMs)) === 'open' })),
  );
