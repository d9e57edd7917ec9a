import { printable } from '../../runtime/index.ts';
import type { Surveyor } from '../survey/index.ts';
import { SCRIPT, STYLE } from './bundle.js';
import type { Description, PageSettings } from './describe.ts';
import { describe, pageOfMembers } from './describe.ts';
import { readEntries } from './entries.ts';
import type { Reply } from './http.ts';
import { plain } from './http.ts';
import type { Observation } from './monitor.ts';
import { Monitor } from './monitor.ts';
import type { EntriesAnswer, ViewAnswer } from './view.ts';

/** The names of the page's files. They refer to each other by relative paths, so any folder can hold them. */
export const PAGE_FILES: readonly string[] = [
  '',
  'style.css',
  'page.js',
  'view.json',
  'entries.json',
];

/** Serves the page of `diagnostics()` and of `networkdb ui`. It only reads. The caller decides who may see it. */
export class Page {
  readonly #surveyor: Surveyor;
  readonly #settings: PageSettings;
  readonly #monitor: Monitor;
  readonly #descriptions = new WeakMap<Observation, Description>();
  #searches = 0;

  constructor(surveyor: Surveyor, settings: PageSettings) {
    this.#surveyor = surveyor;
    this.#settings = settings;
    this.#monitor = new Monitor(surveyor);
  }

  /** Returns one of {@link PAGE_FILES}. Only the entries take time. */
  file(name: string, query: URLSearchParams): Reply | Promise<Reply> {
    if (name === '') return text('text/html', HTML);
    if (name === 'style.css') return text('text/css', STYLE);
    if (name === 'page.js') return text('text/javascript', SCRIPT);
    if (name === 'view.json') return json(this.#view(query));
    return name === 'entries.json' ? this.#entries(query) : plain(404, 'not found\n');
  }

  #view(query: URLSearchParams): ViewAnswer {
    const observation = this.#monitor.look();
    const { error, isKeyRefused } = this.#monitor;
    if (observation === null) return { view: null, error, isKeyRefused };
    const described = this.#descriptions.get(observation) ?? describe(observation, this.#settings);
    this.#descriptions.set(observation, described);
    const members = pageOfMembers(
      described.members,
      query.get('filter') ?? '',
      Number(query.get('from')),
      query.get('state') ?? '',
    );
    const ageMs = Math.round(this.#surveyor.client.now() - observation.at);
    return { view: { ...described, members, ageMs }, error, isKeyRefused };
  }

  async #entries(query: URLSearchParams): Promise<Reply> {
    if (!this.#settings.showsValues)
      return plain(403, 'set showValues in diagnostics() to see entries\n');
    if (this.#searches >= MAX_SEARCHES) return plain(503, 'too many searches are running\n');
    this.#searches += 1;
    try {
      const observation = await this.#monitor.recent();
      if (observation === null) return plain(503, `${printable(this.#monitor.error ?? '')}\n`);
      return json(await readEntries(this.#surveyor.client, observation, query));
    } catch (error) {
      return plain(502, `${printable((error as Error).message)}\n`);
    } finally {
      this.#searches -= 1;
    }
  }
}

function text(type: string, body: string): Reply {
  return { status: 200, body, 'content-type': `${type}; charset=utf-8` };
}

/** Members choose their own names and values, so invisible characters are spelled out. */
function json(answer: ViewAnswer | EntriesAnswer): Reply {
  const shown = (_name: string, value: unknown): unknown =>
    typeof value === 'string' ? printable(value) : value;
  return text('application/json', JSON.stringify(answer, shown));
}

const MAX_SEARCHES = 4;

const HTML = `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>networkdb</title>
<link rel="icon" href="data:,">
<link rel="stylesheet" href="style.css">
<script src="page.js" defer></script>
</head>
<body><noscript>This page needs JavaScript. The command <code>networkdb status</code> gives the same verdict.</noscript></body>
</html>
`;
