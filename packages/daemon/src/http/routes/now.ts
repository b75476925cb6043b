/** What pages show first, and what changes of it. */
import { consoleRoutes } from '@systole/api';
import type { Backend } from '../request/backend.ts';
import { eventStream } from '../request/event-stream.ts';
import type { App } from '../request/respond.ts';
import { refuse } from '../request/respond.ts';
import { StatusStream } from '../request/status-stream.ts';

/** More pages than people have: what comes then is a program that does not let go. */
const readersMax = 64;

export function nowRoutes(app: App, backend: Backend): void {
  const stream = new StatusStream(backend);
  app.get(consoleRoutes.now, async (context) => {
    const { access, pass, hasSamePermissions } = context.var;
    // Many come at once after a failover.
    await backend.status.ready();
    if (stream.readers >= readersMax) {
      const message = `${readersMax} pages are open on ${backend.node.self} already: close some, or open another node`;
      return refuse(context, { ok: false, code: 'tooMany', message, details: { retryMs: 10_000 } });
    }
    return eventStream(
      (send) => stream.join(access, send),
      () => pass === undefined || (backend.signIn.holds(pass) && hasSamePermissions?.() !== false),
    );
  });
}
