/** Parses server-sent events from a fetch response. `EventSource` cannot be used, because it cannot send custom headers. */

export interface ServerEvent {
  readonly event: string;
  readonly data: string;
}

/** Buffers text as it arrives, and returns each event once it is complete. */
export class ServerEventReader {
  #rest = '';

  push(text: string): readonly ServerEvent[] {
    const blocks = (this.#rest + text).split('\n\n');
    this.#rest = blocks.pop() ?? '';
    return blocks.flatMap((block) => {
      const fields = block
        .split('\n')
        .map((line) => [line.slice(0, line.indexOf(':')), line.slice(line.indexOf(':') + 1)]);
      const all = (name: string): readonly string[] =>
        fields.filter(([field]) => field === name).map(([, value = '']) => value.replace(/^ /, ''));
      const data = all('data').join('\n');
      return data === '' ? [] : [{ event: all('event')[0] ?? 'message', data }];
    });
  }
}
