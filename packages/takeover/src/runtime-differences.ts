/**
 * The deliberate differences in how agents and tools behave, for the parts that a configuration uses.
 * `test/netns/pacemaker-parity.test.ts` fails for a difference that `takeover check` does not report.
 */
import { allPrimitives, type Configuration } from '@systole/cib';
import type { TakeoverFinding } from './finding.ts';

const usesClass =
  (name: string) =>
  (configuration: Configuration): boolean =>
    allPrimitives(configuration.resources).some(({ agent }) => agent?.class === name);

const differences: readonly { readonly appliesTo: (configuration: Configuration) => boolean; readonly text: string }[] =
  [
    {
      appliesTo: usesClass('ocf'),
      text: 'agents run in / with umask 022, get SIGTERM before SIGKILL at a timeout, and get node names as node IDs and no PCMK_* variables; their output stays open for services',
    },
    {
      appliesTo: usesClass('ocf'),
      text: 'attrd_updater applies a delay only to the update that names it, and stores private attributes in the CIB',
    },
    {
      appliesTo: usesClass('stonith'),
      text: 'a reboot through a power switch runs off and then on, and every outlet that was switched off is switched on again',
    },
    {
      appliesTo: ({ alerts }) => alerts.length > 0,
      text: 'alert agents get no CRM_notify_* variables and no event for a cancelled monitor; descriptions and node IDs differ, and attribute alerts run on the DC',
    },
  ];

export const runtimeDifferences = (configuration: Configuration): readonly TakeoverFinding[] =>
  differences
    .filter(({ appliesTo }) => appliesTo(configuration))
    .map(({ text }) => ({
      level: 'known',
      text,
      advice: 'check that your own scripts do not rely on this: docs/reference/compatibility.md',
    }));
