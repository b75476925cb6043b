/**
 * Server-sent events. A client that stops reading is disconnected, and can reconnect and resume from its last event.
 */

/** Maximum backlog per client, excluding the first event, which may be large and slow to reach a phone. */
const waitingBytesMax = 256 * 1024;

interface SentEvent {
  readonly event: string;
  readonly data: unknown;
  readonly id?: number;
}

export type Send = (event: SentEvent) => void;

const encoder = new TextEncoder();

const bytesOf = ({ event, data, id }: SentEvent): Uint8Array =>
  encoder.encode(`event: ${event}\n${id === undefined ? '' : `id: ${id}\n`}data: ${JSON.stringify(data)}\n\n`);

/**
 * `begin` receives the send function and returns a cleanup function, which is called exactly once, however the stream
 * ends. `mayRead` is checked before each event.
 */
export function eventStream(begin: (send: Send) => () => void, mayRead = (): boolean => true): Response {
  let stop: (() => void) | undefined;
  let isOver = false;
  const end = (): void => {
    isOver = true;
    stop?.();
    stop = undefined;
  };
  const body = new ReadableStream<Uint8Array>(
    {
      start: (controller) => {
        let firstBytes: number | undefined;
        const send: Send = (event) => {
          if (isOver) return;
          const waiting = waitingBytesMax - (controller.desiredSize ?? 0);
          if (waiting > waitingBytesMax + (firstBytes ?? 0) || !mayRead()) {
            end();
            controller.close();
            return;
          }
          const bytes = bytesOf(event);
          firstBytes ??= bytes.length;
          controller.enqueue(bytes);
        };
        stop = begin(send);
        if (isOver) end();
      },
      cancel: end,
    },
    new ByteLengthQueuingStrategy({ highWaterMark: waitingBytesMax }),
  );
  return new Response(body, { headers: { 'content-type': 'text/event-stream', 'cache-control': 'no-cache' } });
}
