package api

import (
	"errors"
	"fmt"
	"go/ast"
	"go/constant"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"slices"
	"strings"

	"github.com/kesita/platform/test/compat"
)

// language is the oldest version of Go in which a program for a release can be written. Later ones accept more, such as a promoted
// field in a struct literal.
const language = "go1.26"

// use is one line of Go that compiles only while a declaration keeps its type.
type use struct {
	// subject names the declaration, as in worker/app.Service.Queues.
	subject string
	code    string
	// partial says that the line checks less than the whole type, so it cannot overrule apidiff.
	partial bool
}

// program collects the uses of an API.
type program struct {
	uses []use
	// imports maps a package's path to its name in the program.
	imports map[string]string
}

// compileUses returns, by subject, the compiler's complaint about a use of old in current, or "" if its exact use still compiles.
// A subject is absent if no program can spell its type, as with a parameter of an unexported type.
func compileUses(old, current API) (map[string]string, error) {
	p := &program{imports: map[string]string{}}
	for _, pkg := range old.Packages {
		for _, name := range pkg.Scope().Names() {
			if object := pkg.Scope().Lookup(name); object.Exported() {
				p.declaration(object)
			}
		}
	}
	before, errBefore := p.compile(old)
	after, errAfter := p.compile(current)
	verdicts := map[string]string{}
	for i, u := range p.uses {
		if before[i] == "" && verdicts[u.subject] == "" && (after[i] != "" || !u.partial) {
			verdicts[u.subject] = after[i]
		}
	}
	return verdicts, errors.Join(errBefore, errAfter)
}

// compile type-checks the program and returns the first complaint about each use, by its index.
func (p *program) compile(against API) (map[int]string, error) {
	var source strings.Builder
	source.WriteString("package uses;")
	for _, path := range slices.Sorted(maps.Keys(p.imports)) {
		if _, err := against.importer.Import(path); err == nil { // without the import, each use of a lost package fails
			fmt.Fprintf(&source, "import %s %q;", p.imports[path], path)
		}
	}
	const firstUse = 2 // its line
	for _, u := range p.uses {
		source.WriteString("\n" + u.code)
	}
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, "uses.go", source.String(), parser.SkipObjectResolution)
	if err != nil {
		return nil, fmt.Errorf("parse the generated program: %w", err)
	}
	complaints := map[int]string{}
	config := types.Config{GoVersion: language, Importer: against.importer, Error: func(err error) {
		if complaint, is := errors.AsType[types.Error](err); is {
			if i := files.Position(complaint.Pos).Line - firstUse; complaints[i] == "" {
				complaints[i], _, _ = strings.Cut(complaint.Msg, "\n")
			}
		}
	}}
	_, _ = config.Check("uses", files, []*ast.File{file}, nil) // config.Error has seen each error
	return complaints, nil
}

func (p *program) qualifier(pkg *types.Package) string {
	if p.imports[pkg.Path()] == "" {
		p.imports[pkg.Path()] = fmt.Sprint(pkg.Name(), "_", len(p.imports))
	}
	return p.imports[pkg.Path()]
}

// spell writes a type as Go. The compiler names the results of a function that returns from a loop over an iterator #rv1, #rv2 and so on.
func (p *program) spell(t types.Type) string {
	return strings.ReplaceAll(types.TypeString(t, p.qualifier), "#rv", "_rv")
}

// declaration adds the uses of one exported name.
func (p *program) declaration(object types.Object) {
	d := declaration{program: p, subject: strings.TrimPrefix(object.Pkg().Path(), compat.Module+"/") + "." + object.Name()}
	d.name = p.qualifier(object.Pkg()) + "." + object.Name()
	switch object := object.(type) {
	case *types.Const:
		d.constant(object)
	case *types.Var:
		d.exact("", "var _ *%s = &%s", p.spell(object.Type()), d.name)
	case *types.Func:
		signature := object.Signature()
		d.instantiate(signature.TypeParams())
		plain := types.NewSignatureType(nil, nil, nil, signature.Params(), signature.Results(), signature.Variadic())
		d.exact("", "var _ %s = %s", p.spell(plain), d.name)
	case *types.TypeName:
		d.typeName(object)
	}
}

// declaration writes the uses of one exported name and its members.
type declaration struct {
	*program
	subject string
	// name is how the program refers to it. parameters is its list of type parameters, if it is generic.
	name, parameters string
}

func (d *declaration) exact(member, format string, args ...any) {
	d.uses = append(d.uses, use{subject: d.subject + member, code: fmt.Sprintf("func _%s() { %s }", d.parameters, fmt.Sprintf(format, args...))})
}

func (d *declaration) partial(member, format string, args ...any) {
	d.exact(member, format, args...)
	d.uses[len(d.uses)-1].partial = true
}

// instantiate makes the uses generic, with the same type parameters as the declaration. It returns them as type arguments.
func (d *declaration) instantiate(list *types.TypeParamList) []types.Type {
	var arguments []types.Type
	var names, declared []string
	for parameter := range list.TypeParams() {
		arguments, names = append(arguments, parameter), append(names, parameter.Obj().Name())
		declared = append(declared, parameter.Obj().Name()+" "+d.spell(parameter.Constraint()))
	}
	if len(names) > 0 {
		d.name += "[" + strings.Join(names, ", ") + "]"
		d.parameters = "[" + strings.Join(declared, ", ") + "]"
	}
	return arguments
}

// constant covers constants of a named type, whose value apidiff skips when that type has moved.
func (d *declaration) constant(c *types.Const) {
	if _, basic := c.Type().(*types.Basic); basic || c.Val().Kind() == constant.Float || c.Val().Kind() == constant.Complex {
		return
	}
	// With another value both keys are false, which does not compile.
	d.exact("", "v := %[1]s; var _ *%[2]s = &v; const same = %[1]s == %[3]s; _ = map[bool]int{false: 0, same: 1}",
		d.name, d.spell(c.Type()), c.Val().ExactString())
}

func (d *declaration) typeName(object *types.TypeName) {
	t := object.Type()
	if generic, is := t.(interface{ TypeParams() *types.TypeParamList }); is && generic.TypeParams().Len() > 0 {
		t, _ = types.Instantiate(nil, t, d.instantiate(generic.TypeParams()), false) // it returns no error without validation
	}
	if object.IsAlias() {
		d.exact("", "var _ *%s = new(%s)", d.spell(types.Unalias(t)), d.name)
	}
	if types.Comparable(t) {
		d.partial("", "var _ map[%s]bool", d.name)
	}
	switch underlying := t.Underlying().(type) {
	case *types.Struct:
		d.exact("", "_ = %s{}", d.name)
		d.fields(underlying, true, map[*types.Struct]bool{})
	case *types.Interface:
		d.partial("", "var _ %s", d.name)
		if !slices.ContainsFunc(slices.Collect(underlying.Methods()), func(m *types.Func) bool { return !m.Exported() }) {
			d.exact("", "var implemented %s; var _ %s = implemented", d.spell(underlying), d.name)
		} else {
			d.exact("", "var _ %s = nil", d.name) // nobody else can implement it, so it may gain methods
		}
	default:
		d.exact("", "_ = (*%s)(new(%s))", d.spell(underlying), d.name)
	}
	d.methods(t, d.name)
	d.methods(types.NewPointer(t), "(*"+d.name+")")
}

// fields covers the fields of a struct, and those that it gains by embedding.
func (d *declaration) fields(s *types.Struct, direct bool, seen map[*types.Struct]bool) {
	seen[s] = true
	for field := range s.Fields() {
		if name := field.Name(); field.Exported() {
			d.exact("."+name, "var _ *%s = &new(%s).%s", d.spell(field.Type()), d.name, name)
			if direct {
				d.partial("."+name, "_ = %[1]s{%[2]s: new(%[1]s).%[2]s}", d.name, name)
			}
		}
		embedded := field.Type()
		if pointer, is := embedded.(*types.Pointer); is {
			embedded = pointer.Elem()
		}
		if inner, is := embedded.Underlying().(*types.Struct); is && field.Embedded() && !seen[inner] {
			d.fields(inner, false, seen)
		}
	}
}

func (d *declaration) methods(receiver types.Type, spelled string) {
	for method := range types.NewMethodSet(receiver).Methods() {
		if name := method.Obj().Name(); method.Obj().Exported() {
			d.partial("."+name, "_ = %s.%s", spelled, name)
			d.exact("."+name, "var v %s; var _ %s = v.%s", spelled, d.spell(method.Type()), name)
		}
	}
}
