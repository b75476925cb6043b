/** Only for feature set 16: after its package has been upgraded, a daemon cannot plan until it restarts, so the shell runs the planner. */
import { randomBytes } from 'node:crypto';
import type { ServicePlans } from '@systole/api';
import { SystoleError } from '@systole/kernel';
import type { ServiceCommand } from '@systole/services/planning/command';
import { planCommands, type Reply } from '@systole/services/planning/plan-commands';
import type { RouteCall } from '@systole/services/planning/planner';
import { present } from '../../host/time-zone.ts';
import { liveCib } from '../../shell/change.ts';
import type { Context } from '../../shell/context.ts';
import { clusterSettings } from '../../shell/procedure.ts';

export async function planLocally(context: Context, commands: readonly ServiceCommand[]): Promise<ServicePlans> {
  const { client } = context;
  const replyTo = ({ args }: RouteCall): Promise<Reply> =>
    client.request(...args).then(
      (value) => ({ value }),
      (error: unknown) => {
        if (error instanceof SystoleError) return { error };
        throw error;
      },
    );
  const planning = planCommands(commands, {
    cib: await liveCib(context),
    status: await client.status(),
    settings: await clusterSettings(context),
    present: present(),
    isUpgraded: false,
    random: (bytes) => randomBytes(bytes).toString('hex'),
  });
  let next = planning.next([]);
  while (next.done !== true) next = planning.next(await Promise.all(next.value.map(replyTo)));
  return { results: next.value };
}
