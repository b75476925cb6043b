/** `node unguard`: releases the start guards of this machine while its daemon is stopped. */
import { SystoleError } from '@systole/kernel';
import { programMs, reloadMs, systemctlOutput } from '@systole/machine/system/systemctl';
import { prepareUnits } from '@systole/machine/units/prepared-units';
import { guardedUnits, releaseUnits } from '@systole/machine/units/start-guards';
import { unitName } from '@systole/ra';
import { agentPlaces } from '../../host/installed-agents.ts';
import type { Context } from '../../shell/context.ts';

export async function unguard(context: Context, args: readonly string[]): Promise<void> {
  if (['active', 'activating'].includes(await systemctlOutput(programMs, 'is-active', 'systoled.service')))
    throw new SystoleError(
      'refused',
      'the daemon is running and would guard the units again. Run "systole resource maintenance NAME" instead, or, without quorum, run "systole cluster stop" first',
    );
  const guarded = await guardedUnits();
  const units = args.length === 0 ? guarded : [...new Set(args.map(unitName))];
  const unknown = units.find((unit) => !guarded.includes(unit));
  if (unknown !== undefined)
    throw new SystoleError(
      'notFound',
      `${unknown} has no start guard on this machine; the guarded units are: ${guarded.join(', ') || 'none'}`,
    );
  if (units.length === 0) return context.answer({ released: [] }, 'no unit has a start guard on this machine');
  const list = units.join(', ');
  const question = `If another node runs ${list}, a start on this machine creates a second copy, which may corrupt data. Release the start guard?`;
  if (!(await context.confirm(question))) return;
  // A daemon that has crashed leaves its drop-ins behind.
  await prepareUnits(agentPlaces(), [], reloadMs);
  await releaseUnits(units);
  context.answer(
    { released: units },
    `Released ${list} until the daemon runs again. To start a unit: systemctl start UNIT`,
  );
}
