/** The options of the commands in the `takeover` level. */

export const keepalivedOptions = [
  ['--watch DURATION', 'how long to watch for a lost address or real server after the switch; the default is 10s'],
] as const;
