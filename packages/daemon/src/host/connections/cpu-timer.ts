/** Measures the CPU time of work that runs partly in the thread pool. */
import process from 'node:process';

/** The function returns the milliseconds that the whole process has used since this call. */
export function cpuTimer(): () => number {
  const began = process.cpuUsage();
  return () => {
    const { user, system } = process.cpuUsage(began);
    return (user + system) / 1000;
  };
}
