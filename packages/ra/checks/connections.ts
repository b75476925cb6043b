/** Tests whether this machine can connect to TCP ports, as a client would. */
import { once } from 'node:events';
import { connect } from 'node:net';

const timeoutMs = 2000;

interface Endpoint {
  readonly host: string;
  readonly port: number;
}

async function isOpen({ host, port }: Endpoint): Promise<boolean> {
  const socket = connect({ host, port });
  try {
    await once(socket, 'connect', { signal: AbortSignal.timeout(timeoutMs) });
    return true;
  } catch {
    return false;
  } finally {
    socket.destroy();
  }
}

export const tryConnections = (
  endpoints: readonly Endpoint[],
): Promise<readonly (Endpoint & { readonly isOpen: boolean })[]> =>
  Promise.all(endpoints.map(async (one) => ({ ...one, isOpen: await isOpen(one) })));
