/** Options of `node reboot`. */

export const rebootOptions = [
  ['--upgrade', 'download package updates with apt or dnf, and install them once the node is drained'],
  ['--run COMMAND', 'shell command to run once the node is drained, such as "apt-get -y install nginx"'],
  ['--if-needed', 'reboot only if an update requires it; restart only the daemon if that is enough'],
  ['--timeout DURATION', 'time allowed for each step, including the wait for a healthy cluster (default: 30m)'],
] as const;
