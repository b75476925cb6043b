/** Carries the pause tolerance of this machine's Corosync over to `fencing-grace`. */
import { existsSync, readFileSync } from 'node:fs';
import { type Configuration, graceObstacle, hasGraceSetting, withDefaultGrace } from '@systole/cib';
import { corosyncConfPath, parseCorosyncConf } from '@systole/takeover/corosync-conf';
import { type CorosyncGrace, corosyncGrace } from '@systole/takeover/corosync-grace';
import type { TakeoverFinding } from '@systole/takeover/finding';

/** Undefined without a valid `corosync.conf`, which `takeover begin` reports. */
function localGrace(): CorosyncGrace | undefined {
  const conf = existsSync(corosyncConfPath) ? parseCorosyncConf(readFileSync(corosyncConfPath, 'utf8')) : undefined;
  return conf?.ok === true ? corosyncGrace(conf.value) : undefined;
}

export function withCorosyncGrace(configuration: Configuration): Configuration {
  const grace = graceObstacle(configuration) === undefined ? localGrace() : undefined;
  return grace === undefined ? configuration : withDefaultGrace(configuration, grace.graceMs);
}

export function graceFindings(configuration: Configuration): readonly TakeoverFinding[] {
  const grace = hasGraceSetting(configuration) ? undefined : localGrace();
  if (grace === undefined) return [];
  const obstacle = graceObstacle(configuration);
  if (obstacle === undefined) {
    const remedy = 'to change it after the switch: systole configure property fencing-grace=DURATION';
    return [{ level: 'known', about: 'fencing-grace', text: grace.text, advice: remedy }];
  }
  const why = obstacle === 'tickets' ? 'with ticket constraints' : 'without fencing';
  return [
    {
      level: 'different',
      about: 'fencing-grace',
      text: `Corosync's token and consensus timeouts tolerate a pause of ${grace.graceMs / 1000} s; fencing-grace cannot do that ${why}`,
      advice: 'if the nodes are virtual machines, raise timing.suspect in /etc/systole/systole.yaml on every node',
    },
  ];
}
