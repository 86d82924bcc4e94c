import { readFileSync } from 'node:fs'
import { join, relative } from 'node:path'
import ts from 'typescript'
import { expect, test } from 'vitest'

const src = join(import.meta.dirname, '../src')
const options = { moduleResolution: ts.ModuleResolutionKind.Bundler }

// namedBy returns the module that a node imports or exports from. Imports of types and dynamic ones count.
function namedBy(node: ts.Node): ts.Node | undefined {
  if (ts.isImportDeclaration(node) || ts.isExportDeclaration(node)) return node.moduleSpecifier
  if (ts.isCallExpression(node) && node.expression.kind === ts.SyntaxKind.ImportKeyword) return node.arguments[0]
  if (ts.isImportTypeNode(node) && ts.isLiteralTypeNode(node.argument)) return node.argument.literal
}

// importsOf returns the scripts that a file imports by a relative path.
function importsOf(file: string): Set<string> {
  const found = new Set<string>()
  const visit = (node: ts.Node) => {
    const name = namedBy(node)
    if (name && ts.isStringLiteralLike(name) && name.text.startsWith('.')) {
      const to = ts.resolveModuleName(name.text, file, options, ts.sys).resolvedModule
      if (to) found.add(to.resolvedFileName)
    }
    node.forEachChild(visit)
  }
  visit(ts.createSourceFile(file, readFileSync(file, 'utf8'), ts.ScriptTarget.Latest))
  return found
}

test('no files import each other in a circle', { timeout: 120_000 }, () => {
  const circles: string[] = []
  const seen = new Set<string>()
  const follow = (file: string, path: string[]) => {
    const at = path.indexOf(file)
    if (at >= 0) circles.push([...path.slice(at), file].map(f => relative(src, f)).join(' → '))
    if (seen.has(file)) return
    seen.add(file)
    for (const next of importsOf(file)) follow(next, [...path, file])
  }
  expect(importsOf(join(src, 'main.tsx'))).toContain(join(src, 'app.tsx')) // or it would pass by finding no imports
  for (const file of ts.sys.readDirectory(src, ['.ts', '.tsx'])) follow(file, [])
  expect(circles, 'move what these files share into one that imports none of them').toEqual([])
})
