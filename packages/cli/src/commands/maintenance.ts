/** `systole maintenance on|off`: cluster-wide maintenance mode. */
import { setMaintenance } from '@systole/language/edits/edits';
import { changeConfiguration } from '../shell/change.ts';
import type { Context } from '../shell/context.ts';

export async function clusterMaintenance(context: Context, isOn: boolean): Promise<void> {
  await changeConfiguration(context, `maintenance ${isOn ? 'on' : 'off'}`, (draft) => setMaintenance(draft, isOn));
}
