import { chmod, readFile } from 'node:fs/promises';
import type { Lab } from '../lab/cluster.ts';

/** Configures an alert script. The returned function reads the outage alerts so far, each as a resource and a return code. */
export async function recordOutageAlerts(lab: Lab): Promise<() => Promise<readonly string[]>> {
  const log = await lab.file('outages', '');
  const agent = await lab.file(
    'alert',
    '#!/bin/sh\n[ "$CRM_alert_task" != availability ] || echo "$CRM_alert_rsc $CRM_alert_rc" >>"$CRM_alert_recipient"\n',
  );
  await Promise.all([chmod(log, 0o666), chmod(agent, 0o755), chmod(lab.folder, 0o755)]);
  await lab.systole('n1', 'configure', 'alert', 'file', agent, 'to', log);
  return async () => (await readFile(log, 'utf8')).split('\n').slice(0, -1);
}
