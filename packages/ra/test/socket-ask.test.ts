/** `socket-ask` uses whichever program a distribution has, so each one is tested as the only one installed. */
import { execFile, execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { expect, onTestFinished, test } from 'vitest';
import { needs, skipIf } from '../../../test/support/needs.ts';

const script = join(import.meta.dirname, '../helpers/socket-ask');
/** Larger than a socket's buffer, like a CIB. */
const request = `${'ä'.repeat(300_000)}\n`;

/** Like the daemon, the server responds only after a while, and not at all to a client that has closed its side. */
async function ask(program: string | undefined): Promise<{ readonly code: unknown; readonly stdout: string }> {
  const directory = mkdtempSync(join(tmpdir(), 'systole-socket-ask-'));
  const server = createServer((socket) => {
    let text = '';
    socket.setEncoding('utf8').on('data', (part: string) => {
      text += part;
      if (text.endsWith('\n')) setTimeout(() => socket.writable && socket.end(text.toUpperCase()), 100);
    });
  });
  onTestFinished(() => {
    server.close();
    rmSync(directory, { recursive: true });
  });
  await once(server.listen(join(directory, 'socket')), 'listening');
  if (program !== undefined) {
    const path =
      program === 'node'
        ? process.execPath
        : execFileSync('/bin/sh', ['-c', `command -v ${program}`])
            .toString()
            .trim();
    symlinkSync(path, join(directory, program));
  }
  return await new Promise((resolve) => {
    const child = execFile(script, [join(directory, 'socket')], { env: { PATH: directory } }, (error, stdout) =>
      resolve({ code: error?.code ?? 0, stdout }),
    );
    // Without a program the script exits at once, and even an empty write would fail with EPIPE.
    if (program === undefined) child.stdin?.destroy();
    else child.stdin?.end(request);
  });
}

for (const program of ['nc.openbsd', 'perl', 'ncat', 'socat', 'node'] as const) {
  const { unmet } = program === 'node' ? needs() : needs(program);
  test(`gets a late response with only ${program} installed`, skipIf(unmet), async () => {
    const { code, stdout } = await ask(program);
    expect({ code, isComplete: stdout === request.toUpperCase() }).toEqual({ code: 0, isComplete: true });
  });
}

test('exits with 127 if no suitable program is installed', async () => {
  expect(await ask(undefined)).toEqual({ code: 127, stdout: '' });
});
