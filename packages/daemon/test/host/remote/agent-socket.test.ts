import { mkdtempSync, rmSync } from 'node:fs';
import { request } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { routes } from '@systole/api';
import { expect, test } from 'vitest';
import { serveAgents } from '../../../src/host/remote/agent-socket.ts';

test("an agent's call is answered by the node's holder, and an oversized call is rejected entirely", async () => {
  const directory = mkdtempSync(join(tmpdir(), 'systole-agents-'));
  const socketPath = join(directory, 'run', 'socket');
  const asked: string[] = [];
  const server = await serveAgents(socketPath, (body) => {
    asked.push(body);
    return Promise.resolve('o n2\nx 0\n');
  });
  const post = (body: string): Promise<string> =>
    new Promise((resolve, reject) => {
      const outgoing = request({ socketPath, path: routes.runTool.path, method: 'POST' }, (answer) => {
        let text = '';
        answer.setEncoding('utf8').on('data', (part: string) => (text += part));
        answer.on('end', () => resolve(text));
      });
      outgoing.on('error', reject).end(body);
    });
  try {
    expect(await post('9:crm_node,,')).toBe('o n2\nx 0\n');
    expect(await post('x'.repeat(1024 * 1024 + 1))).toMatch(/^e .*larger than 1 MiB.*\nx 64\n$/);
    expect(asked).toEqual(['9:crm_node,,']);
  } finally {
    server.close();
    rmSync(directory, { recursive: true });
  }
});
