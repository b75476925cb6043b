/** Options of `node reboot`. */

export const rebootOptions = [
  ['--run COMMAND', 'shell command to run once the node is drained, such as "apt-get -y upgrade"'],
  ['--if-needed', 'reboot only if an update requires it; restart only the daemon if that is enough'],
  ['--timeout DURATION', 'time allowed for each step, including the wait for a healthy cluster (default: 30m)'],
] as const;
