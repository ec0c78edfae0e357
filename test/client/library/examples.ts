/** The TypeScript blocks of the client's pages, as programs. They must run as they are printed. */
import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { buildSync } from "esbuild";
import { ROOT, type RunResult, runProgram } from "../../support/processes.ts";

const PAGES = ["docs/develop/client.md", "docs/develop/queue.md", "docs/etcd/etcd3.md"];
const LIBRARY = join(ROOT, "src/client/index.ts");
const COMPILE_MS = 300_000;

/** One block. `title` is the heading above it, and `prints` has the text of its `// →` comments. */
export type Example = { readonly title: string; readonly path: string; readonly prints: string };

/** Each `@example` of the library, in a block of its own. */
function examplesInTypes(): string {
  const text = ["api", "connect"].map((name) => readFileSync(join(LIBRARY, "..", `${name}.ts`), "utf8")).join("");
  const blocks = [...text.matchAll(/@example\n(.*?)\*\//gs)].map(([, code = ""]) => `{\n${code.replace(/^ *\*/gm, "")}}\n`);
  assert.ok(blocks.length > 0);
  return `import { connect, json } from "synod/client";\nconst db = connect();\n${blocks.join("")}`;
}

/** A temporary project that has the library installed, and a file for each block. */
export class Examples {
  readonly all: readonly Example[];
  private readonly folder = mkdtempSync(join(tmpdir(), "synod-test-"));

  constructor() {
    const installed = join(this.folder, "node_modules", "synod");
    buildSync({ entryPoints: [LIBRARY], outdir: installed, bundle: true, format: "esm", platform: "node" });
    writeFileSync(join(installed, "package.json"), JSON.stringify({ type: "module", exports: { "./client": "./index.js" } }));
    for (const name of ["zod", "@types"]) {
      symlinkSync(join(ROOT, "node_modules", name), join(this.folder, "node_modules", name));
    }
    const sections = PAGES.flatMap((page) => readFileSync(join(ROOT, page), "utf8").split(/^#+ /m));
    this.all = sections.flatMap((section) =>
      [...section.matchAll(/^```ts\n(.*?)^```$/gms)].map(([, source = ""]) => this.write(section.slice(0, section.indexOf("\n")), source)),
    );
  }

  pathOf(title: string): string {
    return this.all.find((example) => example.title === title)?.path ?? assert.fail(`no example is named ${title}`);
  }

  /** Runs the compiler on all blocks and on the examples in the library's types, with the strictness of this repository. */
  checkTypes(): Promise<RunResult> {
    writeFileSync(join(this.folder, "hints.mts"), examplesInTypes());
    const paths = { "synod/client": [LIBRARY] };
    const output = { noEmit: true, composite: false, incremental: false, declaration: false, emitDeclarationOnly: false, rootDir: "/" };
    const compilerOptions = { ...output, paths, types: ["node"] };
    writeFileSync(join(this.folder, "tsconfig.json"), JSON.stringify({ extends: join(ROOT, "tsconfig.base.json"), compilerOptions }));
    return runProgram(process.execPath, [join(ROOT, "node_modules/typescript/bin/tsc"), "-p", this.folder], { withinMs: COMPILE_MS });
  }

  remove(): void {
    rmSync(this.folder, { recursive: true });
  }

  private write(title: string, source: string): Example {
    const path = join(this.folder, `${title.replaceAll(/\W+/g, "-")}.mts`);
    writeFileSync(path, source, { flag: "wx" });
    return { title, path, prints: [...source.matchAll(/\/\/ → (.*\n)/g)].map(([, line]) => line).join("") };
  }
}
