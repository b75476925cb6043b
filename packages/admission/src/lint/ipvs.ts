/** Warns about IPVS script checks that treat most failures as success. */
import type { Primitive } from '@systole/cib';
import { type Finding, values } from './finding.ts';
import { warning } from './violation.ts';

export function scriptChecks(
  { id, agent, parameters }: Primitive,
  readFile: ((path: string) => string | undefined) | undefined,
): readonly Finding[] {
  if (agent?.provider !== 'systole' || agent.type !== 'ipvs') return [];
  const file = values(parameters, 'file');
  const rules = (file === undefined ? values(parameters, 'rules') : readFile?.(file)) ?? '';
  const statements = rules
    .replaceAll(/"[^"\n]*"/gu, '""')
    .replaceAll(/(?:^|\s)#.*/gmu, '')
    .split(/[;\n]/u);
  if (!statements.some((line) => /^\s*check\s+script\s/u.test(line) && !/\sweighted=/u.test(line))) return [];
  return [
    warning(
      id,
      `${id}: a script check${file === undefined ? '' : ` in ${file}`} treats exit codes 2 to 255 as healthy, and uses them as weights`,
      'add weighted=no to the check to treat every non-zero exit code as down, or weighted=yes to keep the weights',
    ),
  ];
}
