/** The flags that put the demo into private namespaces, and the check whether it already runs in them. */

/** Flags for `unshare`. An unprivileged user becomes root in a user namespace; root does not need one. */
export const namespaceFlags = (): readonly string[] => [
  ...(process.getuid?.() === 0 ? [] : ['--user', '--map-root-user']),
  '--net',
  '--mount',
  '--pid',
  '--uts',
  '--ipc',
  '--fork',
  '--kill-child',
  '--mount-proc',
];

export const isDemoInside = (): boolean => process.env['SYSTOLE_DEMO_INSIDE'] === '1';
