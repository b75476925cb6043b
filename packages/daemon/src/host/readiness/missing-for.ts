/** Converts the result of a rehearsal to the form in which a node publishes it. */
import type { Rehearsed } from '@systole/machine/rehearsal/rehearsals';
import type { MissingSoftware } from '@systole/status/resilience/readiness';

export function missingFor({ resource, ...obstacle }: Rehearsed['obstacles'][number]): MissingSoftware {
  switch (obstacle.code) {
    case 'unitNotLoaded':
      return { what: obstacle.unit, resource, ...(obstacle.loadState === 'masked' && { isMasked: true }) };
    case 'noUser':
      return { what: `the user ${obstacle.user}`, resource, isUser: true };
    case 'directoryDenied':
      return { what: obstacle.path, resource, deniedTo: obstacle.user };
    case 'programDenied':
      return { what: obstacle.path, resource, deniedTo: obstacle.user, isProgram: true };
    case 'notInPath':
      return { what: obstacle.program, resource };
    case 'noDirectory':
    case 'noEnvironmentFile':
    case 'noProgram':
    case 'notExecutable':
      return { what: obstacle.path, resource };
  }
}
