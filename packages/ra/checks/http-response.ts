/**
 * Reads an HTTP response leniently. Status pages are often small scripts that send a wrong length, a repeated or malformed
 * header, or bare line feeds, and a strict parser would take a healthy server out of service.
 */

export interface Head {
  /** 0 if the response has no status code. */
  readonly status: number;
  /** The first Content-Length, if it is a number. */
  readonly length: number | undefined;
  readonly isChunked: boolean;
  /** Where the body begins. */
  readonly end: number;
}

/** `text` has one character per byte. Returns undefined while the head is incomplete. Interim responses are skipped. */
export function readHead(text: string, from = 0): Head | undefined {
  const blank = /\r?\n\r?\n/u.exec(text.slice(from));
  if (blank === null) return undefined;
  const head = text.slice(from, from + blank.index);
  const end = from + blank.index + blank[0].length;
  const status = Number(/^\S* (\d{3})(?!\S)/u.exec(head)?.[1] ?? 0);
  if (status === 100 || status === 102 || status === 103) return readHead(text, end);
  const length = /^content-length:[ \t]*(\d+)[ \t]*$/imu.exec(head)?.[1];
  const isChunked = /^transfer-encoding:.*chunked/imu.test(head);
  return { status, length: length === undefined ? undefined : Number(length), isChunked, end };
}

export function joinChunks(text: string): { readonly body: string; readonly isComplete: boolean } {
  let body = '';
  for (let at = 0; ;) {
    const start = text.indexOf('\n', at) + 1;
    const size = Number.parseInt(text.slice(at, start), 16);
    if (start === 0 || !(size > 0)) return { body, isComplete: size === 0 };
    body += text.slice(start, start + size);
    at = text.indexOf('\n', start + size) + 1;
    if (at === 0) return { body, isComplete: false };
  }
}
