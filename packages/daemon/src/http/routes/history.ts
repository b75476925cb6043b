/** History routes: this node's transitions and events, and queries to all members. */
import { type EventRow, routes } from '@systole/api';
import { readClusterQuery } from '@systole/node';
import type { Backend } from '../request/backend.ts';
import { eventStream } from '../request/event-stream.ts';
import { answerWith, type App, invalid, readerRoute, refuse } from '../request/respond.ts';
import { unpackAnswers } from '../../host/answers/unpack-answers.ts';
import { resourceLogRoute } from './resource-logs.ts';

export function historyRoutes(app: App, backend: Backend): void {
  const { node, events } = backend;
  resourceLogRoute(app, backend, routes.resourceLogs);
  readerRoute(app, routes.transitions, 'read transitions', (context) =>
    context.json({ transitions: node.controller.transitions.records }),
  );
  readerRoute(app, routes.events, 'read events', (context) =>
    context.json({ events: events.from(Number(context.req.query('since') ?? 0) || 0) }),
  );
  readerRoute(app, routes.eventStream, 'read events', (context) => {
    const last = Number(context.req.header('last-event-id') ?? Number.NaN);
    return eventStream((send) => {
      const sendRow = (row: EventRow): void => send({ event: row.event, id: row.number, data: row });
      if (Number.isSafeInteger(last)) for (const row of events.from(last + 1)) sendRow(row);
      return events.listen(sendRow);
    });
  });
  app.get(routes.gather, async (context) => {
    const { since, ...asked } = context.req.query();
    const question = readClusterQuery({ ...asked, since: Number(since ?? 0) || 0 });
    if (question === undefined)
      return refuse(
        context,
        invalid(
          'the parameter what must be events, files, inputs, likeness, remote, or input with the id of a transition',
        ),
      );
    return await answerWith(context, context.var.access.request({ type: 'gather', question }).then(unpackAnswers));
  });
}
