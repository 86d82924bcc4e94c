import { defineConfig, type Plugin } from 'vite'
import react from '@vitejs/plugin-react'

// `DCOS_URL=http://127.0.0.1:8443 npm run dev` shows the sources live against a running cluster.
const cluster = process.env.DCOS_URL ?? 'http://127.0.0.1:8443'
const paths = ['/dcos/', '/acs/', '/agent/', '/package/', '/cosmos/', '/service/', '/system/', '/visit/']

// xterm writes style elements and attributes, which the page's policy forbids. The plugin makes it use style
// sheets that scripts may change.
const xterm: Plugin = {
  name: 'xterm-styles',
  transform(code, id) {
    if (!id.includes('@xterm/xterm/lib/')) return
    const out = code
      .replaceAll(/[\w.]+\.createElement\("style"\)/g, 'styleElement()')
      .replace(
        /(\w+)\.setAttribute\("style",`\$\{\1\.getAttribute\("style"\)\|\|""\}\$\{(\w+)\};`\)/,
        '$1.style.cssText+=$2+";"',
      )
    if (/(createElement|Attribute)\("style"/.test(out) || !out.includes('cssText+='))
      this.error('this version of xterm writes styles in another way')
    return { code: `import { styleElement } from '/src/routes/terminal/styles.ts';${out}`, map: null }
  },
}

export default defineConfig({
  plugins: [react(), xterm],
  optimizeDeps: { exclude: ['@xterm/xterm'] }, // so that the plugin sees it
  server: {
    proxy: Object.fromEntries(paths.map(p => [p, { target: cluster, changeOrigin: false, secure: false, ws: true }])),
  },
  build: {
    target: 'es2023',
    cssTarget: 'chrome123', // light-dark() stays as it is written
    outDir: 'node_modules/.build', // scripts/pack.mjs makes dist of it
    emptyOutDir: true,
    sourcemap: false,
    modulePreload: { polyfill: false },
    assetsInlineLimit: 0,
    chunkSizeWarningLimit: 600,
  },
})
