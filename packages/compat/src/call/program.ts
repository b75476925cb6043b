/** How one of Pacemaker's tools is declared. `run.ts` parses its command line and prints its result. */
import type { Arguments, OptionTable } from './arguments.ts';
import type { AgentCall, CommandContext, CommandOutput } from './command-context.ts';

/** A call whose command line has been parsed. */
export interface Call<Name extends string = string> extends AgentCall {
  readonly args: Arguments<Name>;
  /** The value of `--output-as`. */
  readonly format: string;
}

/**
 * Every option is read by `run`, or listed in `ignored` or `unsupported`; `test/options.test.ts` checks that. If a command does not
 * read an option that it was given, the user gets a warning.
 */
export interface Program<Name extends string = string> {
  readonly options: OptionTable<Name>;
  /** Options that are accepted and have no effect, each with the reason why that is correct. */
  readonly ignored?: Readonly<Partial<Record<NoInfer<Name>, string>>>;
  /** Options that are refused with exit status 3, each with what to do instead. */
  readonly unsupported?: Readonly<Partial<Record<NoInfer<Name>, string>>>;
  /** The values of `--output-as` besides `text` and `none`. If absent, the tool has neither that option nor `--output-to`. */
  readonly formats?: readonly string[];
  /** Corosync's and DLM's tools do not have Pacemaker's `--version` and `--verbose`. */
  readonly isPacemaker?: false;
  /** The exit status for a command line that cannot be parsed, if it is not 64. */
  readonly usageCode?: number;
  /** Returns `xml` as well as `out` if `formats` has `xml`. Errors go into `errors`, without the name of the program. */
  run(call: Call<NoInfer<Name>>, context: CommandContext): CommandOutput | Promise<CommandOutput>;
}

/** Infers the option names, so that reading an undeclared option is a type error. */
export const defineProgram = <Name extends string>(program: Program<Name>): Program => program;
