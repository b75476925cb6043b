/** Server-sent events. A reader that does not read is let go of: it comes back, and says where it was. */

/** So much may wait for a reader, beside what it was told first: that may be large, and a telephone takes its time. */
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
 * `begin` is given how to send, and returns what ends it; that is called once, however the stream ends. `mayRead` is asked before
 * each event.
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
