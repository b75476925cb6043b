/**
 * The rank that orders copies of replicated state. `docs/design/which-configuration-wins.md` argues why the copy with
 * the highest rank has every acknowledged change.
 */

export interface Rank {
  /**
   * The last view that had this state while no other partition could act. Absent if that is `lineage`, as it always is
   * outside two-node mode.
   */
  readonly term?: number;
  /** The term, or a later view that changed this state while another partition may have been acting too. */
  readonly lineage: number;
}

export const termOf = ({ term, lineage }: Rank): number => term ?? lineage;

export const compareRanks = (a: Rank, b: Rank): number => termOf(a) - termOf(b) || a.lineage - b.lineage;

/** Extracts the rank from a record or message that contains one. */
export const rankIn = ({ term, lineage }: Rank): Rank => (term === undefined ? { lineage } : { term, lineage });
