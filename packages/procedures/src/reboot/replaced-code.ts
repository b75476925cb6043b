/** Whether a process, given the text of its `/proc/PID/maps`, runs a program or library that an update has replaced. */
export const runsReplacedCode = (maps: string): boolean =>
  /^\S+ ..x. .* \/(?!memfd:|dev\/|SYSV|tmp\/|run\/|var\/tmp\/|\[)\S.* \(deleted\)$/m.test(maps);

/** Created by the package scripts of Debian and Ubuntu, and of SUSE. */
export const rebootRequiredFiles: readonly string[] = ['/run/reboot-required', '/run/reboot-needed'];
