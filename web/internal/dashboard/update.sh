#!/bin/sh
# Downloads the libraries in assets/third_party and formats the other assets.
# To upgrade a library, change its version here and run this script. Needs npm.
set -eu
libraries="preact@10.29.8 htm@3.1.1 uplot@1.6.32"

cd "$(dirname "$0")/assets"
tmp=$(mktemp -d)
trap 'rm -rf "$tmp"' EXIT
npm install --silent --ignore-scripts --prefix "$tmp" $libraries prettier@3.10.3
from=$tmp/node_modules

# Browsers cannot resolve a bare import without an inline import map.
copy() {
	sed -e 's|from"preact"|from"./preact.js"|' -e '/^\/\/# sourceMappingURL/d' "$from/$1" >"third_party/$2"
}
copy preact/dist/preact.module.js preact.js
copy preact/hooks/dist/hooks.module.js hooks.js
copy htm/dist/htm.module.js htm.js
copy uplot/dist/uPlot.min.css uplot.css
# uPlot fails to load if the browser reports an invalid locale, such as en-US@posix.
sed -E 's/[[:alnum:]_]+\.language/"en"/' "$from/uplot/dist/uPlot.iife.min.js" >third_party/uplot.js
echo 'export default uPlot;' >>third_party/uplot.js

for library in $libraries; do
	printf '=== %s ===\n\n%s\n\n' "$library" "$(cat "$from/${library%@*}/LICENSE")"
done >third_party/LICENSES.txt

"$from/.bin/prettier" --log-level warn --print-width 100 --html-whitespace-sensitivity ignore \
	--write . '!third_party'
