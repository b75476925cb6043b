/** Reports the instances of a hot standby that are stopped although they have not failed. */
import type { ImpairedStandby, StatusFinding, StatusReport } from '@systole/api';
import { listed } from '@systole/kernel';

export const impairedStandbyFindings = ({
  impairedStandbys = [],
}: Pick<StatusReport, 'impairedStandbys'>): readonly StatusFinding[] => impairedStandbys.flatMap(findingsOf);

function findingsOf({ resource, waitsFor, missing }: ImpairedStandby): readonly StatusFinding[] {
  const common = { level: 'warning', about: { resource }, cures: [] } as const;
  const found: StatusFinding[] = [];
  if (missing.length > 0 && waitsFor.length > 0)
    found.push({
      ...common,
      code: 'standby.blocked',
      text: `${resource} is not running on ${listed(missing)}`,
      cause: `it cannot start while ${waitsFor.join(' or ')} is down`,
      advice: `start or repair ${listed(waitsFor)}`,
    });
  return found;
}
