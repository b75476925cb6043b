/** The route that runs takeover steps on all machines. Requires root. */
import { routes, type TakeoverRequest } from '@systole/api';
import { clusterUser } from '@systole/linux/system/cluster-user';
import { type App, postRoute } from '../request/respond.ts';
import { unpackAnswers } from '../../host/answers/unpack-answers.ts';

export function takeoverRoutes(app: App): void {
  postRoute<TakeoverRequest>(app, routes.takeover, 'takeover', async ({ orders }, access) => {
    const { user, isPrivileged } = access.caller;
    // Exclude the cluster user: it bypasses ACLs, and the old cluster's programs run as that user.
    if (!isPrivileged || user === clusterUser)
      return { ok: false, code: 'permission', message: `only root may take over a cluster, not ${user}` };
    return unpackAnswers(await access.request({ type: 'gather', question: { what: 'takeover', orders } }));
  });
}
