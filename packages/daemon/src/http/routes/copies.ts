/** The route for the records of current copies. */
import type { Copies, CopiesRequest } from '@systole/cib';
import type { Answer } from '@systole/crm';
import type { NodeRequest } from '@systole/node';
import { readCopies, replacementOf } from '@systole/status/copies';
import type { Backend } from '../request/backend.ts';
import type { SomeHandlers } from '../request/dispatch.ts';

export async function accessCopies(
  { node, wall, timeZone }: Backend,
  send: (request: NodeRequest) => Promise<Answer>,
  { resource, replace }: CopiesRequest,
): Promise<{ readonly ok: true; readonly value: Copies } | Extract<Answer, { ok: false }>> {
  const read = (): Copies =>
    readCopies({ cib: node.cib, isTwoNode: node.isTwoNodeMode, now: wall(), timeZone }, resource);
  if (replace === undefined) return { ok: true, value: read() };
  // `send` supplies the caller's name.
  const request = replacementOf(node.cib, resource, replace, '');
  const answer = request && (await send(request));
  if (answer?.ok === true) return { ok: true, value: read() };
  return answer === undefined || answer.code === 'conflict'
    ? { ok: true, value: { ...read(), hasConflict: true } }
    : answer;
}

export const copiesHandlers = (backend: Backend) =>
  ({
    accessCopies: ({ body, access }) => accessCopies(backend, (request) => access.request(request), body),
  }) satisfies SomeHandlers;
