/** Warns about configuration files that differ between the nodes. */
import { printable, sh } from '@systole/kernel';
import { comparedFiles } from './compared-files.ts';
import { knownChecks } from './defaults.ts';
import type { SurveyedProgram } from './preflight.ts';

/** Names the configuration files that differ now, and says whether they will be compared. */
export function comparisonWarnings(name: string, { program, nodes }: SurveyedProgram): readonly string[] {
  const { differing, excluded } = comparedFiles(nodes);
  if (differing.length === 0) return [];
  const files = printable(differing.join(', '));
  if (knownChecks(program) !== undefined) return [`these files differ between the nodes: ${files}`];
  const settings = [
    ...(excluded.length > 0 ? ['remove them from the meta attribute standby-files-exclude'] : []),
    ...(excluded.length < differing.length ? ['add them to standby-files'] : []),
  ];
  return [
    `these files differ between the nodes, and will not be compared: ${files}. ` +
      `If they should be the same, copy them, and ${settings.join(' or ')} (${sh`systole configure edit ${name}`})`,
  ];
}
