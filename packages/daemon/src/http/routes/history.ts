/** History routes: this node's transitions and events, and queries to all members. */
import { maskCib } from '@systole/cib';
import type { EventRow, Gathered } from '@systole/api';
import { ok } from '@systole/kernel';
import { readClusterQuery } from '@systole/node';
import { unpackAnswers } from '../../host/answers/unpack-answers.ts';
import type { Backend } from '../request/backend.ts';
import type { Outcome, SomeHandlers } from '../request/dispatch.ts';
import { eventStream } from '../request/event-stream.ts';
import { invalid } from '../request/respond.ts';
import { resourceLogsHandler } from './resource-logs.ts';

export function historyHandlers(backend: Backend) {
  const { node, events } = backend;
  return {
    getResourceLogs: resourceLogsHandler(backend),
    listTransitions: () => ok({ transitions: node.controller.transitions.records }),
    listEvents: ({ query }) => ok({ events: events.from(Number(query.since ?? 0) || 0) }),
    streamEvents: ({ context }) => {
      const last = Number(context.req.header('last-event-id') ?? Number.NaN);
      return eventStream((send) => {
        const sendRow = (row: EventRow): void => send({ event: row.event, id: row.number, data: row });
        if (Number.isSafeInteger(last)) for (const row of events.from(last + 1)) sendRow(row);
        return events.listen(sendRow);
      });
    },
    queryMembers: async ({ query, access }) => {
      const question = readClusterQuery({ ...query, since: Number(query.since ?? 0) || 0 });
      if (question === undefined)
        return invalid(
          'the parameter what must be events, files, inputs, likeness, probes, remote, or input with the id of a transition',
        );
      const outcome = (await unpackAnswers(await access.request({ type: 'gather', question }))) as Outcome<Gathered>;
      return outcome.ok && !access.writesAll ? ok(withMaskedInputs(outcome.value)) : outcome;
    },
  } satisfies SomeHandlers;
}

/** A policy engine input contains a whole CIB. */
const withMaskedInputs = (gathered: Gathered): Gathered => ({
  ...gathered,
  parts: gathered.parts.map(({ input, ...part }) =>
    input === undefined ? part : { ...part, input: { ...input, cib: maskCib(input.cib), isMasked: true } },
  ),
});
