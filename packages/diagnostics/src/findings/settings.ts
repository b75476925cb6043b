/** Findings about cluster-wide settings that are not the same on all members. */
import type { StatusFinding } from '@systole/api';
import { listed } from '@systole/kernel';
import type { SettingsProblem } from './facts.ts';

export function settingsFindings(problems: readonly SettingsProblem[] = []): readonly StatusFinding[] {
  return problems.map((problem) => {
    if (problem.type === 'outdated') {
      return {
        level: 'warning',
        code: 'settings.outdated',
        about: { node: problem.node },
        text: `${problem.node} has outdated cluster settings, and cannot update its configuration file: ${problem.problem}`,
        advice: `fix the cause on ${problem.node}; it tries again every second`,
        cures: [],
      };
    }
    const values = problem.values.map(({ value, nodes }) => `${value} on ${listed(nodes)}`).join(', but ');
    return {
      level: 'warning',
      code: 'settings.differ',
      about: {},
      text: `${problem.setting} differs between the nodes: ${values}`,
      advice: `set it on all nodes: ${commandFor(problem.setting)}`,
      cures: [],
    };
  });
}

function commandFor(setting: string): string {
  const [section, name, ...node] = setting.split('.');
  if (section !== 'quorum') return `systole net set ${setting} VALUE`;
  if (name === 'votes') return `systole quorum votes ${node.join('.')}=VOTES`;
  return name === 'device'
    ? 'systole quorum device remove, then systole quorum device add'
    : `systole quorum set ${name} VALUE`;
}
