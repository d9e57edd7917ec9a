// Writes the page of all options of a node from their doc comments. Groups such as `probe` are flattened, which
// TypeDoc's page for a type does not do.
import ts from 'typescript';

/** Options whose value is an object to call, not a group of further options. */
const WHOLE = /^(logger|tags|bindPorts|delegateVersion|runtime\.\w+)$/;

/** @returns the page's Markdown, and a line for each option without a description or a default */
export function optionsPage(program, entryFile) {
  const checker = program.getTypeChecker();
  const exported = checker.getExportsOfModule(checker.getSymbolAtLocation(entryFile));
  const root = checker.getAliasedSymbol(exported.find(({ name }) => name === 'NetworkDBOptions'));
  const problems = [];
  const sections = new Map();

  const isGroup = (type) =>
    (type.isIntersection() || (type.flags & ts.TypeFlags.Object) !== 0) &&
    type.getCallSignatures().length === 0 &&
    type.getNumberIndexType() === undefined;

  function visit(type, group, intro) {
    const section = sections.get(group) ?? { intro, options: new Map() };
    sections.set(group, section);
    for (const option of type.getProperties()) {
      const tags = option.getJsDocTags(checker);
      if (tags.some(({ name }) => name === 'internal')) continue;
      const path = group === '' ? option.name : `${group}.${option.name}`;
      const value = checker.getNonNullableType(checker.getTypeOfSymbol(option));
      const text = ts.displayPartsToString(option.getDocumentationComment(checker));
      const tag = (wanted) =>
        ts.displayPartsToString(tags.find(({ name }) => name === wanted)?.text);
      const groups = WHOLE.test(path)
        ? []
        : (value.isUnion() ? value.types : [value]).filter(isGroup);
      for (const inner of groups) visit(inner, path, text);
      if (groups.length > 0 || section.options.has(path)) continue;
      if (text === '') problems.push(`the option ${path} has no description`);
      if (tag('defaultValue') === '') problems.push(`the option ${path} has no @defaultValue`);
      const written = option.valueDeclaration ?? option.declarations[0];
      const shown = written.type.getText().replace(/\s+/g, ' ').replace(' | undefined', '');
      const about = `\`${shown}\` · default: ${tag('defaultValue')}`;
      section.options.set(path, `### ${path}\n\n${about}\n\n${text}\n`);
    }
  }

  const intro =
    'The options of other calls are under their types in the API reference.\n\n## General';
  visit(checker.getDeclaredTypeOfSymbol(root), '', intro);
  const parts = [...sections].map(
    ([group, { intro: text, options }]) =>
      `${group === '' ? '' : `## ${group}\n\n`}${text}\n\n${[...options.values()].join('\n')}`,
  );
  const head = '# Options\n\nEvery option of `NetworkDB.create()`, with its type and default.';
  return { text: `${head} ${parts.join('\n')}`, problems };
}
