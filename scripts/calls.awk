# Print "A B" for each two C files of which A calls a function that B defines. scripts/layers.sh calls this.
#
# This reads the text, so that nothing has to be compiled. It relies on the format of .clang-format: a definition
# begins in the first column, and its opening brace has a line of its own.

# The line without comments, strings and characters.
function code_of(line,    code, token) {
	if (in_comment)
		line = "/*" line
	in_comment = 0
	while (match(line, /\/\*|"(\\.|[^"\\])*"|'(\\.|[^'\\])*'/)) {
		code = code substr(line, 1, RSTART - 1) " "
		token = substr(line, RSTART, RLENGTH)
		line = substr(line, RSTART + RLENGTH)
		if (token != "/*")
			continue
		in_comment = !index(line, "*/")
		line = in_comment ? "" : substr(line, index(line, "*/") + 2)
	}
	return code line
}

{ code = code_of($0) }

code ~ /^[a-z_]/ { head = "" }
code != "{" { head = head " " code }
code == "{" && match(head, /[ *][a-z][a-z_0-9]*\(/) {
	name = substr(head, RSTART + 1, RLENGTH - 2)
	defines[FILENAME, name] = 1
	if (head !~ / static / && name != "main")
		home[name] = FILENAME
}

{
	gsub(/(\.|->)[a-z_0-9]+/, "", code) # a field may have the name of a function
	for (; match(code, /[A-Za-z_0-9]+\(/); code = substr(code, RSTART + RLENGTH))
		calls[FILENAME, substr(code, RSTART, RLENGTH - 1)] = 1
}

END {
	for (call in calls) {
		split(call, pair, SUBSEP)
		if (pair[2] in home && !(call in defines))
			print pair[1], home[pair[2]]
	}
}
