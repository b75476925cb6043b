/** Recognizes the constraints that `resource move` and `resource ban` create. Their ids are the same as Pacemaker's. */

export interface TemporaryConstraint {
  readonly isBan: boolean;
  readonly resource: string;
}

/** Returns undefined for the id of any other constraint. */
export function temporaryConstraint(id: string): TemporaryConstraint | undefined {
  const [, preferred, banned] = /^cli-(?:prefer-(.+)|ban-(.+?)(?:-on-.+)?)$/.exec(id) ?? [];
  const resource = preferred ?? banned;
  return resource === undefined ? undefined : { isBan: banned !== undefined, resource };
}

export const isTemporary = (id: string): boolean => temporaryConstraint(id) !== undefined;
