/** Sends the pings that the node asks for, and passes it the gateway's replies. It decides nothing. */
import type { SendPing } from '@systole/linux/native/ping-socket';
import type { ClaimListener } from './claim-listener.ts';
import { bytesOf, type Links } from './links.ts';

/** When the replies are looked for. A gateway on the same network normally answers before the first time. */
const readAfterMs = [50, 350, 1500];
/** The node's own firewall or routing table rejects the ping. That is a result, and no error. */
const rejections: ReadonlySet<unknown> = new Set(['EPERM', 'ENETUNREACH', 'EHOSTUNREACH', 'ENETDOWN', 'EADDRNOTAVAIL']);

interface PingerParts {
  readonly sendPing: SendPing;
  readonly claims: ClaimListener;
  readonly links: Links;
  readonly answered: (layer: 'ip' | 'link') => void;
}

/** `gateway` has the form `ADDRESS%INTERFACE`. @throws Error if a socket cannot be opened. */
export function pingGateway(
  { sendPing, claims, links, answered }: PingerParts,
  gateway: string,
  withArp: boolean,
): void {
  const [address = '', name = ''] = gateway.split('%');
  const ping = (() => {
    try {
      return sendPing(bytesOf(address), name);
    } catch (error) {
      if (rejections.has((error as NodeJS.ErrnoException).code)) return undefined;
      throw error;
    }
  })();
  const subscriptions: (() => void)[] = [];
  const read = (index: number): void => {
    if (withArp) claims.read();
    const [isAnswered, next] = [ping?.isAnswered() === true, readAfterMs[index + 1]];
    if (isAnswered || next === undefined) {
      ping?.close();
      for (const end of subscriptions) end();
    } else setTimeout(read, next - (readAfterMs[index] ?? 0), index + 1).unref();
    if (isAnswered) answered('ip');
  };
  setTimeout(read, readAfterMs[0], 0).unref();
  if (!withArp) return;
  const placed = { address, interface: name };
  subscriptions.push(claims.subscribe(links, placed, ({ kind }) => kind === 'answer' && answered('link')));
  links.resolve(placed);
}
