// Evaluates expressions with cel-go, for the test that compares Winnow with it.
//
// It reads one Request as JSON from its standard input, and prints an Answer for each question. cel-go has its default
// settings, and the extensions from which Winnow takes functions. Expressions are parsed but not type-checked, because
// a filter's fields have no declared types.
package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"cel.dev/cel-go/cel"
	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"
	"cel.dev/cel-go/common/types/traits"
	"cel.dev/cel-go/ext"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"
)

type Request struct {
	DescriptorSet []byte
	Questions     []Question
}

type Question struct {
	Text string
	// Empty if the payload is JSON.
	MessageType string
	Payload     []byte
	// A JSON object.
	Headers string
}

// Value is a result. Its Type is "error" for an error, and its Text is then the message. Otherwise Text is a CEL
// expression for the value, or empty if there is none, as for a message.
type Value struct {
	Type string `json:"type"`
	Text string `json:"text"`
}

// Step is one operation inside an expression, such as "_/_", "size" or "exists".
type Step struct {
	Name     string  `json:"name"`
	Operands []Value `json:"operands"`
	Result   Value   `json:"result"`
}

type Answer struct {
	Result Value  `json:"result"`
	Steps  []Step `json:"steps"`
}

func main() {
	var request Request
	check(json.NewDecoder(os.Stdin).Decode(&request))
	var set descriptorpb.FileDescriptorSet
	check(proto.Unmarshal(request.DescriptorSet, &set))
	files := must(protodesc.NewFiles(&set))
	env := must(cel.NewEnv(cel.TypeDescs(files), cel.EnableMacroCallTracking(),
		cel.OptionalTypes(), ext.Strings(), ext.Encoders(), ext.Math(), ext.Network()))
	answers := []Answer{}
	for _, question := range request.Questions {
		parsed, issues := env.Parse(question.Text)
		if issues.Err() != nil {
			answers = append(answers, Answer{describe(types.WrapErr(issues.Err())), []Step{}})
			continue
		}
		variables := variablesOf(question, env, files)
		run := evaluation{env, parsed.NativeRep().SourceInfo(), []Step{}}
		run.trace(parsed.NativeRep().Expr(), variables)
		answers = append(answers, Answer{describe(run.evaluate(parsed.NativeRep().Expr(), variables)), run.steps})
	}
	check(json.NewEncoder(os.Stdout).Encode(answers))
}

// As in a filter, each field of the payload is a variable, and so are the payload and the headers.
func variablesOf(question Question, env *cel.Env, files *protoregistry.Files) map[string]any {
	variables := map[string]any{}
	var payload any
	if question.MessageType == "" {
		payload = parseJSON(question.Payload)
		maps.Copy(variables, payload.(map[string]any))
	} else {
		descriptor := must(files.FindDescriptorByName(protoreflect.FullName(question.MessageType)))
		message := dynamicpb.NewMessage(descriptor.(protoreflect.MessageDescriptor))
		check(proto.Unmarshal(question.Payload, message))
		payload = message
		for at, fields := 0, message.Descriptor().Fields(); at < fields.Len(); at++ {
			name := fields.Get(at).TextName()
			variables[name] = env.CELTypeAdapter().NativeToValue(message).(traits.Indexer).Get(types.String(name))
		}
	}
	variables["payload"] = payload
	variables["headers"] = parseJSON([]byte(question.Headers))
	return variables
}

// cel-go leaves it to its caller to parse JSON. Here, as in Kubernetes, 7 is an int and 7.0 is a double.
func parseJSON(text []byte) any {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	var value any
	check(decoder.Decode(&value))
	return withNumbers(value)
}

func withNumbers(value any) any {
	switch value := value.(type) {
	case json.Number:
		if signed, err := value.Int64(); err == nil {
			return signed
		}
		if unsigned, err := strconv.ParseUint(value.String(), 10, 64); err == nil {
			return unsigned
		}
		return must(value.Float64())
	case []any:
		for at, element := range value {
			value[at] = withNumbers(element)
		}
	case map[string]any:
		for key, member := range value {
			value[key] = withNumbers(member)
		}
	}
	return value
}

type evaluation struct {
	env   *cel.Env
	info  *ast.SourceInfo
	steps []Step
}

func (run *evaluation) evaluate(expr ast.Expr, variables map[string]any) ref.Val {
	program, err := run.env.PlanProgram(ast.NewAST(expr, run.info))
	if err != nil {
		return types.WrapErr(err)
	}
	value, _, err := program.Eval(variables)
	if err != nil {
		return types.WrapErr(err)
	}
	return value
}

// Evaluates each part of an expression on its own, and adds its steps, operands first.
func (run *evaluation) trace(expr ast.Expr, variables map[string]any) Value {
	step := Step{Operands: []Value{}, Result: describe(run.evaluate(expr, variables))}
	add := func(operands ...ast.Expr) {
		for _, operand := range operands {
			step.Operands = append(step.Operands, run.trace(operand, variables))
		}
	}
	switch expr.Kind() {
	case ast.CallKind:
		call := expr.AsCall()
		step.Name = call.FunctionName()
		if call.IsMemberFunction() {
			if qualified := call.Target().AsIdent() + "." + step.Name; run.env.HasFunction(qualified) {
				step.Name = qualified
			} else {
				add(call.Target())
			}
		}
		if step.Name != "_?_:_" {
			add(call.Args()...)
		} else if add(call.Args()[0]); step.Operands[0].Text == "true" {
			add(call.Args()[1])
		} else if step.Operands[0].Text == "false" {
			add(call.Args()[2])
		}
	case ast.SelectKind:
		step.Name = "_._"
		if expr.AsSelect().IsTestOnly() {
			step.Name = "has"
		}
		add(expr.AsSelect().Operand())
		step.Operands = append(step.Operands, describe(types.String(expr.AsSelect().FieldName())))
	case ast.ListKind:
		step.Name = "[_]"
		add(expr.AsList().Elements()...)
	case ast.MapKind:
		step.Name = "{_}"
		for _, entry := range expr.AsMap().Entries() {
			add(entry.AsMapEntry().Key(), entry.AsMapEntry().Value())
		}
	case ast.ComprehensionKind:
		macro, _ := run.info.GetMacroCall(expr.ID())
		step.Name = macro.AsCall().FunctionName()
		loop := expr.AsComprehension()
		add(loop.IterRange())
		inner := maps.Clone(variables)
		for _, element := range elementsOf(run.evaluate(loop.IterRange(), variables)) {
			inner[loop.IterVar()] = element
			for _, body := range bodiesOf(loop.LoopStep(), loop.AccuVar()) {
				run.trace(body, inner)
			}
		}
	default:
		return step.Result
	}
	run.steps = append(run.steps, step)
	return step.Result
}

// The parts of a loop's step that the user wrote, without the calls with which the macro builds its result.
func bodiesOf(step ast.Expr, result string) (bodies []ast.Expr) {
	if step.AsIdent() == result {
		return nil
	}
	for _, arg := range step.AsCall().Args() {
		if arg.AsIdent() == result {
			for _, other := range step.AsCall().Args() {
				bodies = append(bodies, bodiesOf(other, result)...)
			}
			return bodies
		}
	}
	return []ast.Expr{step}
}

// The elements of a list, or the keys of a map.
func elementsOf(value ref.Val) (elements []ref.Val) {
	if iterable, ok := value.(traits.Iterable); ok {
		for iterator := iterable.Iterator(); iterator.HasNext() == types.True; {
			elements = append(elements, iterator.Next())
		}
	}
	return elements
}

func describe(value ref.Val) Value {
	if types.IsError(value) {
		return Value{"error", fmt.Sprint(value)}
	}
	return Value{value.Type().TypeName(), literalOf(value)}
}

func literalOf(value ref.Val) string {
	switch value := value.(type) {
	case types.Null:
		return "null"
	case types.Bool, types.Int:
		return fmt.Sprint(value)
	case types.Uint:
		return fmt.Sprintf("%du", value)
	case types.Double:
		return fmt.Sprintf(`double("%v")`, float64(value))
	case types.String:
		return string(must(json.Marshal(value)))
	case types.Bytes:
		var escapes strings.Builder
		for _, one := range value {
			fmt.Fprintf(&escapes, `\x%02x`, one)
		}
		return `b"` + escapes.String() + `"`
	case types.Timestamp:
		return fmt.Sprintf(`timestamp("%s")`, value.UTC().Format(time.RFC3339Nano))
	case types.Duration:
		return fmt.Sprintf(`duration("%dns")`, value.Nanoseconds())
	case *types.Type:
		return strconv.Quote(value.TypeName())
	case ext.IP:
		return fmt.Sprintf(`ip("%s")`, value.Addr)
	case ext.CIDR:
		return fmt.Sprintf(`cidr("%s")`, value.Prefix)
	case traits.Lister:
		return joinEntries("[%s]", value, func(element ref.Val) []ref.Val { return []ref.Val{element} })
	case traits.Mapper:
		return joinEntries("{%s}", value, func(key ref.Val) []ref.Val { return []ref.Val{key, value.Get(key)} })
	}
	return ""
}

func joinEntries(format string, container ref.Val, partsOf func(ref.Val) []ref.Val) string {
	var entries []string
	for _, element := range elementsOf(container) {
		var parts []string
		for _, part := range partsOf(element) {
			if parts = append(parts, literalOf(part)); parts[len(parts)-1] == "" {
				return ""
			}
		}
		entries = append(entries, strings.Join(parts, ": "))
	}
	if _, isMap := container.(traits.Mapper); isMap {
		slices.Sort(entries)
	}
	return fmt.Sprintf(format, strings.Join(entries, ", "))
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}
