/**
 * Answers the requests of a replicated database's agent, for one of a two-node cluster's nodes. Its state is files in a directory: NAME@NODE
 * for each attribute, `record`, request@NODE for an operator's request, NODE.unclean while a node awaits fencing, NODE.address if its
 * address differs from its name, and `cut-off` while no change can be committed. The file `changes` lists the changes.
 */
import { appendFileSync, existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { isDeepStrictEqual } from 'node:util';
import { onTestFinished } from 'vitest';
import type { Copies, CopiesRequest, CopyRequest } from '../src/replication/copy-record.ts';
import { recordText, storedRecord } from './record-text.ts';

/** Returns the path of the socket. */
export function fakeDaemon(work: string, self: string, nodes: readonly string[]): string {
  const has = (name: string): boolean => existsSync(join(work, name));
  const read = (name: string): string | undefined =>
    has(name) ? readFileSync(join(work, name), 'utf8').trim() : undefined;

  function answer([program, , ...args]: readonly string[]): readonly string[] | undefined {
    if (program === 'corosync-cmapctl')
      return nodes.flatMap((node, index) => [
        `nodelist.node.${index}.name (str) = ${node}`,
        `nodelist.node.${index}.ring0_addr (str) = ${read(`${node}.address`) ?? node}`,
      ]);
    const after = (...options: readonly string[]) => args.find((_, index) => options.includes(args[index - 1] ?? ''));
    const name = after('-n') ?? 'score';
    const file = `${name}@${self}`;
    if (args.includes('-A'))
      return nodes.map((node) => `name="${name}" host="${node}" value="${read(`${name}@${node}`) ?? ''}"`);
    if (has('cut-off')) return undefined;
    const value = after('-U', '-v');
    appendFileSync(join(work, 'changes'), `${name}=${value ?? ''}\n`);
    if (value === undefined) rmSync(join(work, file), { force: true });
    else writeFileSync(join(work, file), value);
    return [];
  }

  function readCopies(): Copies {
    const requests = nodes.flatMap((node) =>
      has(`request@${node}`) ? [[node, read(`request@${node}`) as CopyRequest] as const] : [],
    );
    const record = { ...storedRecord(read('record') ?? ''), requests: Object.fromEntries(requests) };
    return { record, unbound: nodes.filter((node) => has(`${node}.unclean`)) };
  }

  function accessCopies({ replace }: CopiesRequest): Copies | undefined {
    if (replace === undefined) return readCopies();
    if (has('cut-off')) return undefined;
    const { expected, record } = replace;
    if (!isDeepStrictEqual(expected, readCopies().record)) return { ...readCopies(), hasConflict: true };
    for (const node of nodes) if (!(node in record.requests)) rmSync(join(work, `request@${node}`), { force: true });
    if (recordText(record) !== recordText(expected)) {
      appendFileSync(join(work, 'changes'), `record=${recordText(record)}\n`);
      writeFileSync(join(work, 'record'), recordText(record));
    }
    return readCopies();
  }

  const path = join(work, `socket-${self}`);
  const server = createServer((request, response) => {
    void text(request).then((body) => {
      if (request.url === '/v1/copies') {
        const copies = accessCopies(JSON.parse(body) as CopiesRequest);
        return response.writeHead(copies === undefined ? 503 : 200).end(JSON.stringify(copies ?? 'no quorum'));
      }
      const words: string[] = [];
      for (let rest = body; rest !== '';) {
        const start = rest.indexOf(':') + 1;
        const end = start + Number(rest.slice(0, start - 1));
        words.push(rest.slice(start, end));
        rest = rest.slice(end + 1);
      }
      const lines = answer(words);
      return response.end(
        lines === undefined ? 'e no quorum\nx 1\n' : `${lines.map((line) => `o ${line}\n`).join('')}x 0\n`,
      );
    });
  }).listen(path);
  onTestFinished(() => void server.close());
  return path;
}
