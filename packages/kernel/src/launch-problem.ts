/** Explains why a script that exists cannot be executed. The error code alone is misleading: ENOENT refers to its interpreter. */
import { sh } from './shell-quote.ts';

export interface LaunchProblem {
  readonly text: string;
  readonly advice: string;
}

/** @param head The beginning of the file. @param code The error code of the attempt to execute it, if that failed. */
export function launchProblem(path: string, head: string, code: string | undefined): LaunchProblem | undefined {
  const problem = (text: string, advice: string): LaunchProblem => ({ text: `${path} cannot be run: ${text}`, advice });
  if (code === 'EACCES') return problem('it is not executable', sh`chmod +x ${path}`);
  if (/^#!.*\r\n/.test(head)) return problem('it has Windows (CRLF) line endings', sh`sed -i 's/\\r$//' ${path}`);
  const interpreter = /^#!\s*(\S+)/.exec(head)?.[1];
  if (code !== 'ENOENT' || interpreter === undefined) return undefined;
  return problem(
    `its interpreter ${interpreter} is not installed`,
    'install it, or name another interpreter in the first line',
  );
}
