/** The route with which root fetches the credentials and the configuration files of a database from another member. */
import type { Gathered } from '@systole/api';
import { ok } from '@systole/kernel';
import { unpackAnswers } from '../../host/answers/unpack-answers.ts';
import type { SomeHandlers } from '../request/dispatch.ts';

/** A busy node needs longer than one query, and then replies that it is still reading. The route's own timeout is longer. */
const readingMs = 100_000;
const missedQueriesMax = 3;

export const postgresqlHandlers = () =>
  ({
    fetchReplicationLogin: async ({ body, access }) => {
      for (let missed = 0, end = performance.now() + readingMs; performance.now() < end;) {
        const answer = await unpackAnswers(
          await access.request({ type: 'gather', question: { what: 'replicationLogin', request: body } }),
        );
        if (!answer.ok) return answer;
        const { parts, missing } = answer.value as Gathered;
        const part = parts.find((one) => one.node === body.node);
        if (part?.replicationLogin !== undefined) return ok(part.replicationLogin);
        if (part?.problem !== undefined)
          return { ok: false, code: 'failed', message: `on ${body.node}: ${part.problem}` };
        missed = part === undefined ? missed + 1 : 0;
        if (missed >= (missing.includes(body.node) ? missedQueriesMax : 1))
          return { ok: false, code: 'timedOut', message: `${body.node} is offline or did not respond` };
      }
      return {
        ok: false,
        code: 'timedOut',
        message: `${body.node} has not read the database's files within ${readingMs / 1000} s`,
      };
    },
  }) satisfies SomeHandlers;
