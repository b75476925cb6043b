/** The console's status stream. */
import { consoleRoutes } from '@systole/api';
import type { Backend } from '../request/backend.ts';
import { eventStream } from '../request/event-stream.ts';
import { type App, refuse } from '../request/respond.ts';
import { StatusStream } from '../request/status-stream.ts';

/** Maximum number of open streams. More than this indicates a program that leaks connections. */
const readersMax = 64;

export function liveStatusRoutes(app: App, backend: Backend): void {
  const stream = new StatusStream(backend);
  app.get(consoleRoutes.now, async (context) => {
    const { access, token, hasSamePermissions } = context.var;
    // Many clients connect at the same time after a failover.
    await backend.status.ready();
    if (stream.readers >= readersMax) {
      const message = `${readersMax} console pages are already open on ${backend.node.self}: close some, or use another node`;
      return refuse(context, { ok: false, code: 'tooMany', message, details: { retryMs: 10_000 } });
    }
    return eventStream(
      (send) => stream.join(access, send),
      () => token === undefined || (backend.signIn.holds(token) && hasSamePermissions?.() !== false),
    );
  });
}
