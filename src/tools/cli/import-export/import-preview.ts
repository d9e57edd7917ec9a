import type { Terminal } from '../../../runtime/index.ts';
import { printable } from '../../../runtime/index.ts';
import { counted } from '../../survey/index.ts';
import type { Actor } from '../actors.ts';
import type { Change } from '../change.ts';
import { tellNotes, writeAll } from '../output.ts';
import type { Scratch } from '../spool.ts';
import { Spool } from '../spool.ts';

/** One change that an import would make. */
interface Planned {
  readonly network: string;
  readonly table: string;
  /** Null if the table's keys may be secrets. A dry run's output often ends up in the log of a pipeline. */
  readonly key: string | null;
  readonly outcome: 'created' | 'updated' | 'deleted';
}

/** The keys that `import --dry-run` names. */
export class ImportPreview {
  readonly changes: Spool<Planned>;

  constructor(scratch: Scratch) {
    this.changes = new Spool(scratch);
  }

  add(actor: Actor, { table, key }: Change, outcome: Planned['outcome']): void {
    this.changes.add({
      network: actor.network,
      table,
      key: actor.mayNameKeys(table) ? key : null,
      outcome,
    });
  }

  /** Prints a line for each key, with the signs of `networkdb watch`, and a note for each table whose keys are hidden. */
  async print(terminal: Terminal): Promise<void> {
    const hidden = new Map<string, number>();
    function* lines(changes: Iterable<Planned>): Generator<string, void> {
      for (const { network, table, key, outcome } of changes) {
        const place = `${network}/${table}`;
        if (key === null) hidden.set(place, (hidden.get(place) ?? 0) + 1);
        else yield `${printable(`${SIGNS[outcome]} ${place} ${key}`)}\n`;
      }
    }
    await writeAll(terminal, lines(this.changes));
    tellNotes(
      terminal,
      Array.from(
        hidden,
        ([place, count]) => `${counted(count, 'key')} in ${place} would change; ${WHY_HIDDEN}`,
      ),
    );
  }
}

const WHY_HIDDEN =
  'keys are named only if a member has opened the table, and none with logKeys: false';
const SIGNS = { created: '+', updated: '~', deleted: '-' } as const;
