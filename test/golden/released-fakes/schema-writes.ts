import { execSync } from 'node:child_process';
import { cpSync } from 'node:fs';

import { releaseFolder, RELEASES } from '../../../testkit/released.ts';
import { errorsOf, HOME, STRICTNESSES } from './compile.ts';
import type { Use } from './uses.ts';

/*
 * What a write to a table accepts depends on how the compiler infers the types of a real schema library. A write
 * takes the schema's input and its output. So this writes both in many ways. What compiles
 * with the last release must compile with the built package in FOLDER, which is this one by default.
 *
 *   npm run build && node test/golden/released-fakes/schema-writes.ts [FOLDER]
 */

const [, , TODAY = '.'] = process.argv;
const LIBRARIES = 'test/golden/released-fakes/schemas';
const IMPORTS = [
  "import { json, type Network, type Table } from 'networkdb';",
  "import { type } from 'arktype';",
  "import * as v from 'valibot';",
  "import { z } from 'zod';",
  'declare function load<T = unknown>(): Promise<T>;',
  'declare function same<T>(value: T): T;',
];

/** One schema in each library, a literal of its input and of its output, and one of neither. */
interface Shape {
  readonly schemas: Readonly<Record<'zod' | 'Valibot' | 'ArkType', string>>;
  readonly input: string;
  readonly output: string;
  readonly wrong: string;
}

const SHAPES: Readonly<Record<string, Shape>> = {
  'a default': {
    schemas: {
      zod: "z.object({ mode: z.enum(['on', 'off']), percent: z.number().default(100) })",
      Valibot:
        "v.object({ mode: v.picklist(['on', 'off']), percent: v.optional(v.number(), 100) })",
      ArkType: `type({ mode: "'on' | 'off'", percent: 'number = 100' })`,
    },
    input: "{ mode: 'on' }",
    output: "{ mode: 'on', percent: 5 }",
    wrong: "{ mode: 'on', precent: 5 }",
  },
  'a transformed field': {
    schemas: {
      zod: 'z.object({ at: z.string().transform((text) => new Date(text)) })',
      Valibot: 'v.object({ at: v.pipe(v.string(), v.transform((text) => new Date(text))) })',
      ArkType: "type({ at: 'string.date.parse' })",
    },
    input: "{ at: '2030-01-01' }",
    output: '{ at: new Date() }',
    wrong: '{ at: 1 }',
  },
  'a transformed text': {
    schemas: {
      zod: "z.string().transform((text) => text.split(','))",
      Valibot: "v.pipe(v.string(), v.transform((text) => text.split(',')))",
      ArkType: "type('string').pipe((text) => text.split(','))",
    },
    input: "'a,b'",
    output: "['a', 'b']",
    wrong: '1',
  },
  'a transformed tuple': {
    schemas: {
      zod: "z.tuple([z.number(), z.enum(['m', 'km'])]).transform(([n]) => n)",
      Valibot: "v.pipe(v.tuple([v.number(), v.picklist(['m', 'km'])]), v.transform(([n]) => n))",
      ArkType: `type(['number', "'m' | 'km'"]).pipe(([n]) => n)`,
    },
    input: "[1, 'km']",
    output: '1',
    wrong: "[1, 'mile']",
  },
};

/**
 * In a statement, `table` is opened with `schema`, whose types are `Input` and `Output`, and `read` is a value of it.
 * That is an `Output`, except that with ArkType its type also includes `ArkErrors`, because such a schema is a function.
 */
function statementsOf({ input, output }: Shape): Record<string, string> {
  return {
    'literal of the input': `table.set('k', ${input});`,
    'literal of the output': `table.set('k', ${output});`,
    'typed input': "table.create('k', some<Input>());",
    'typed output': "table.update('k', some<Output>());",
    'input through a generic call': `table.set('k', same(${input}));`,
    'output through a generic call': `table.set('k', same(${output}));`,
    'input as a type argument': `table.set<Input>('k', ${input});`,
    'result of a generic loader': "table.set('k', await load());",
    'loader with a fallback': `table.set('k', table.get('k') ?? (await load()));`,
    'value that was read': "table.set('k', read);",
    'union with a plain table':
      "(some<boolean>() ? table : some<Table<Output>>()).set('k', some<Output>());",
    'generic helper':
      "(<T,>(to: Table<T>, value: T) => to.set('k', value))(table, some<Output>());",
    fake: 'const fake: typeof table.set = (_key, value) => void some<(typeof read)[]>().push(value);',
    'Parameters<>': 'some<Parameters<typeof table.set>[1]>() satisfies typeof read;',
  };
}

function usesWith(statements: (shape: Shape) => Record<string, string>): Use[] {
  return Object.entries(SHAPES).flatMap(([what, shape]) =>
    Object.entries(shape.schemas).flatMap(([library, schema]) => {
      const given = `const schema = ${schema}; type Types = NonNullable<(typeof schema)['~standard']['types']>; type Input = Types['input']; type Output = Types['output']; const table = some<Network>().table('t', json(schema)); const read = table.get('k')!;`;
      return Object.entries(statements(shape)).map(([form, code]) => ({
        name: `${library} with ${what}`,
        form,
        code: `async () => { ${given} ${code} };`,
      }));
    }),
  );
}

function fail({ name, form }: Use, problem: string): void {
  console.error(`${name}, ${form}: ${problem}`);
  process.exitCode = 1;
}

cpSync(LIBRARIES, HOME, { recursive: true });
execSync('npm ci --ignore-scripts --prefer-offline --no-audit --no-fund --silent', {
  cwd: HOME,
  stdio: 'inherit',
});
const writes = usesWith(statementsOf);
const mistakes = usesWith(({ wrong }) => ({ 'wrong value': `table.set('k', ${wrong});` }));
const checked = new Set<Use>();
for (const [mode, strictness] of Object.entries(STRICTNESSES)) {
  const today = errorsOf(IMPORTS, [...writes, ...mistakes], TODAY, strictness);
  for (const release of RELEASES) {
    const invalid = errorsOf(IMPORTS, writes, releaseFolder(release), strictness);
    const valid = writes.filter((use) => !invalid.has(use));
    console.log(`${release}: ${valid.length} writes with a schema (${mode})`);
    for (const use of valid) {
      checked.add(use);
      if (today.has(use)) fail(use, `broken since ${release} (${mode})\n  ${today.get(use)}`);
    }
  }
  for (const use of mistakes) if (!today.has(use)) fail(use, `compiles (${mode})`);
}
for (const use of writes) if (!checked.has(use)) fail(use, 'compiles with no release');
