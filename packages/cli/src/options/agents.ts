/** Options of the `ra` commands. */

export const newAgentOptions = [
  ['--python', 'write the OCF agent in Python instead of shell'],
  ['--promotable', 'add promote and demote actions, and a promotion score'],
  ['--lsb', 'write an init script instead of an OCF agent'],
] as const;
