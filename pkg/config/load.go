package config

import (
	"errors"
	"fmt"
	"reflect"
	"strings"

	"github.com/spf13/pflag"
)

// ErrInvalid is wrapped by every error about the configuration.
var ErrInvalid = errors.New("invalid configuration")

// maxFile bounds the size of the configuration file.
const maxFile = 1 << 20

// values maps the names of keys to text, or to a value of the key's type.
type values map[string]any

// Defaults returns the default configuration.
func Defaults() Config {
	var c Config
	v := values{}
	for _, k := range allKeys() {
		v[k.Name] = k.Default
	}
	if err := assign(&c, v); err != nil {
		panic("config: invalid default in the tags of Config: " + err.Error())
	}
	return c
}

// BindFlags adds a flag for each key that the role reads.
func BindFlags(fs *pflag.FlagSet, role string) {
	for _, k := range allKeys() {
		if !k.ReadBy(role) {
			continue
		}
		usage := k.Doc
		switch k.Kind {
		case reflect.Bool:
			fs.Bool(k.Flag(), false, usage)
		case reflect.Slice:
			fs.StringSlice(k.Flag(), nil, usage)
		case reflect.Map:
			fs.StringToString(k.Flag(), nil, usage)
		default:
			fs.String(k.Flag(), k.defaultFor(role), usage)
		}
	}
}

// Load merges the defaults, the file (or nil), the environment and the flags
// that are set (or nil), in this order. Unknown keys in the file, unknown DCOS_
// variables and invalid values are errors. They name the key and the variable
// or flag that set it. InFile reports whether the file is the cause.
func Load(role string, file []byte, environ []string, flags *pflag.FlagSet) (Config, error) {
	v := values{}
	for _, k := range allKeys() {
		v[k.Name] = k.defaultFor(role)
	}
	from := sources{}
	if err := mergeFile(v, file, from); err != nil {
		return Config{}, inFile{err}
	}
	if err := mergeEnv(v, environ, from); err != nil {
		return Config{}, err
	}
	if err := mergeFlags(v, flags, from); err != nil {
		return Config{}, err
	}
	var c Config
	if err := assign(&c, v); err != nil {
		return Config{}, fmt.Errorf("%w: %w", ErrInvalid, from.name(err))
	}
	if err := c.Check(role); err != nil {
		return Config{}, fmt.Errorf("%w: %w; see `dcos config reference`", ErrInvalid, from.name(err))
	}
	return c, nil
}

func mergeFile(v values, file []byte, from sources) error {
	settings, err := Settings(file)
	if err != nil {
		return fmt.Errorf("%w file: %w; see `dcos config reference`", ErrInvalid, err)
	}
	for name, value := range settings {
		v[name] = value
		from[name] = sourceFile
	}
	return nil
}

// ownVariables are DCOS_ variables that are not keys: those of the command line
// and those that agents set for tasks.
var ownVariables = map[string]bool{
	"DCOS_DIR": true, "DCOS_CLUSTER": true, "DCOS_URL": true, "DCOS_ACS_TOKEN": true, "DCOS_CONFIG": true,
	"DCOS_BINARY": true, "DCOS_VERBOSITY": true, "DCOS_DEBUG": true, "DCOS_SSL_VERIFY": true, "DCOS_PASSWORD": true,
	"DCOS_USERNAME": true, "DCOS_UI_DEV": true, "DCOS_TIMEOUT": true, "DCOS_LOG_FILE": true, "DCOS_TLS_INSECURE": true, "DCOS_TLS_CA_PATH": true,
}

// ownPrefixes are the prefixes of further variables of the DC/OS command line.
var ownPrefixes = []string{"DCOS_CLI_", "DCOS_CLUSTER_SETUP_", "DCOS_TASK_ESCAPE", "DCOS_PACKAGE_"}

func isOwn(name string) bool {
	for _, p := range ownPrefixes {
		if strings.HasPrefix(name, p) {
			return true
		}
	}
	return ownVariables[name]
}

func mergeEnv(v values, environ []string, from sources) error {
	byEnv := map[string]Key{}
	for _, k := range allKeys() {
		byEnv[k.Env()] = k
	}
	for _, pair := range environ {
		name, value, _ := strings.Cut(pair, "=")
		if !strings.HasPrefix(name, "DCOS_") || isOwn(name) {
			continue
		}
		k, known := byEnv[name]
		if !known {
			return fmt.Errorf("%w: environment variable %s is not a configuration key; see `dcos config reference`", ErrInvalid, name)
		}
		v[k.Name] = value
		from[k.Name] = name
	}
	return nil
}

func mergeFlags(v values, flags *pflag.FlagSet, from sources) (err error) {
	for _, k := range allKeys() {
		name := k.Flag()
		if flags == nil || !flags.Changed(name) {
			continue
		}
		switch k.Kind {
		case reflect.Slice:
			v[k.Name], err = flags.GetStringSlice(name)
		case reflect.Map:
			v[k.Name], err = flags.GetStringToString(name)
		default:
			v[k.Name] = flags.Lookup(name).Value.String()
		}
		if err != nil {
			return fmt.Errorf("%w: --%s: %w", ErrInvalid, name, err)
		}
		from[k.Name] = "--" + name
	}
	return nil
}

// assign copies every key to the struct.
func assign(c *Config, v values) error {
	var errs []error
	value := reflect.ValueOf(c).Elem()
	for _, k := range allKeys() {
		f := value.Field(k.field)
		if err := assignOne(f, v[k.Name]); err != nil {
			errs = append(errs, &fault{k.Name, err})
		}
	}
	return errors.Join(errs...)
}
